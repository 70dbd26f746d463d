// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl sandbox</c> commands.</summary>
internal static class SandboxCommands
{
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "sandbox",
            "Manage sandboxes and runs",
            List(cli),
            Inspect(cli),
            Suspend(cli),
            Resume(cli),
            WorkspaceCommands.Snapshot(cli),
            WorkspaceCommands.Restore(cli),
            WorkspaceCommands.Fork(cli),
            WorkspaceCommands.ChangeImage(cli),
            Remove(cli)
        );

    public static async Task<Sandbox> GetAsync(Invocation run, string id) =>
        await run.Client.Sandboxes.FindAsync(id, run.Cancellation) ?? throw NotFound(id);

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        var filter = new FilterFlag("label=KEY or label=KEY=VALUE", [FilterFlag.Label]);
        Option<bool> all = new("--all", "-a") { Description = "Include runs" };
        return cli.CreateCommand("ls", "List sandboxes", [all, filter.Option, .. flags.Symbols], async run =>
        {
            // The JSON output is the wire format, as for other objects.
            var sandboxes = new Sandboxes.SandboxesClient(run.Client.Invoker);
            var request = new ListSandboxesRequest { IncludeRuns = run.Get(all) };
            List<SandboxInfo> matches = [];
            do
            {
                ListSandboxesResponse page = await sandboxes.ListSandboxesAsync(request, cancellationToken: run.Cancellation);
                matches.AddRange(page.Sandboxes.Where(info => filter.Matches(run, (_, label) => FilterFlag.HasLabel(info.Labels, label))));
                request.PageToken = page.NextPageToken;
            } while (request.PageToken.Length > 0);

            SandboxInfo[] found = Names.Sort(matches, static s => s.Id);
            Names names = await ReadNamesAsync(run);
            run.PrintList(
                flags,
                found,
                static s => s.Id,
                () =>
                    TextTable.Of<SandboxInfo>(
                        found,
                        ("ID", static s => s.Id),
                        ("Kind", static s => s.IsRun ? "run" : "sandbox"),
                        ("Image", static s => s.Image),
                        ("State", static s => s.State.ToString().ToUpperInvariant()),
                        ("Protection", static s => DescribeProtection(s) ?? "-"),
                        ("Node", s => names.Node(s.NodeId)),
                        ("Task ID", static s => s.ResumedTaskId.Length > 0 ? s.ResumedTaskId : s.TaskId),
                        ("Expires In", s => s.ExpiresAt is { } time ? Human.FormatDuration(time.ToDateTimeOffset() - run.Now) : ""),
                        ("Message", static s => s.Message)
                    )
            );
        });
    }

    private static string? DescribeProtection(SandboxInfo sandbox) => sandbox.Protection?.Level.ToString().ToUpperInvariant();

    private static Command Inspect(Cli cli)
    {
        Argument<string[]> ids = new("sandbox ID") { Description = "Exact IDs of sandboxes or runs", Arity = ArgumentArity.OneOrMore };
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect sandboxes or runs", [ids, .. format.Symbols], run =>
            format.PrintEachAsync(run, ids, id => ReadAsync(run, id), sandbox => PrintAsync(run, sandbox))
        );
    }

    private static async Task<SandboxInfo> ReadAsync(Invocation run, string id)
    {
        try
        {
            var request = new GetSandboxRequest { Sandbox = new() { Id = id } };
            return await new Sandboxes.SandboxesClient(run.Client.Invoker).GetSandboxAsync(request, cancellationToken: run.Cancellation);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.NotFound)
        {
            throw NotFound(id);
        }
    }

    private static async Task PrintAsync(Invocation run, SandboxInfo sandbox)
    {
        Names names = await ReadNamesAsync(run);
        var fields = new FieldList();
        fields.Add("ID", sandbox.Id);
        fields.Add("Kind", sandbox.IsRun ? "run" : "sandbox");
        fields.Add("Image", sandbox.Image);
        fields.Add("State", sandbox.State.ToString().ToUpperInvariant());
        fields.AddIfSet("Message", sandbox.Message);
        fields.AddIfSet("Node", sandbox.NodeId.Length > 0 ? names.Node(sandbox.NodeId) : null);
        fields.AddIfSet("Pool", sandbox.Pool);
        fields.Add("Created", Human.FormatTime(sandbox.CreatedAt));
        fields.AddIfSet("Expires", Human.FormatTime(sandbox.ExpiresAt));
        if (sandbox.Protection is { } protection)
        {
            fields.AddIfSet("Protection", DescribeProtection(sandbox));
            fields.AddIfSet(" Reason", protection.Message);
            fields.AddIfSet(" Only copy on", string.Join(", ", protection.SoleNodeIds.Select(names.Node)));
            fields.AddIfSet(" Snapshot", protection.Snapshot is { } last ? $"{last.Id} ({Human.Ago(last.CreatedAt, run.Now)})" : null);
            fields.AddIfSet(" Snapshot on", string.Join(", ", protection.Snapshot?.NodeIds.Select(names.Node) ?? []));
        }

        fields.AddLabels("Labels", " ", sandbox.Labels);
        fields.WriteTo(run.Output);
    }

    public static async Task<Names> ReadNamesAsync(Invocation run)
    {
        try
        {
            return await run.ReadNamesAsync();
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.PermissionDenied)
        {
            // A sandbox-only client can't list nodes, so it sees their IDs.
            return await Names.ReadAsync(run.Client, resolve: false, run.Cancellation);
        }
    }

    private static Command Suspend(Cli cli) =>
        Change(cli, "suspend", "Stop sandboxes and keep their files", static (sandbox, token) => sandbox.SuspendAsync(token));

    private static Command Resume(Cli cli) =>
        Change(cli, "resume", "Start suspended sandboxes again", static (sandbox, token) => sandbox.WaitUntilReadyAsync(token));

    private static Command Change(Cli cli, string name, string description, Func<Sandbox, CancellationToken, Task> change)
    {
        Argument<string[]> ids = new("sandbox ID") { Description = "Exact IDs of sandboxes", Arity = ArgumentArity.OneOrMore };
        return cli.CreateCommand(name, description, [ids], run => run.ForEachAsync(ids, async id =>
            {
                await change(await GetAsync(run, id), run.Cancellation);
                await run.Output.WriteLineAsync(id);
            }));
    }

    private static SwarmException NotFound(string id) =>
        new(SwarmErrorCode.NotFound, $"sandbox '{id}' not found. Run 'swarmctl sandbox ls --all'");

    private static Command Remove(Cli cli)
    {
        Argument<string[]> ids = new("sandbox ID") { Description = "Exact IDs of sandboxes or runs", Arity = ArgumentArity.OneOrMore };
        return cli.CreateCommand("remove", "Kill sandboxes or runs and delete their files", [ids], run => run.ForEachAsync(ids, async id =>
            {
                if (!await run.Client.Sandboxes.RemoveAsync(id, run.Cancellation))
                {
                    throw NotFound(id);
                }

                await run.Output.WriteLineAsync(id);
            }));
    }
}
