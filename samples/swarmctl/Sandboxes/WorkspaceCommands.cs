// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Ext;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl sandbox</c> commands that take or use a snapshot.</summary>
internal static class WorkspaceCommands
{
    public static Command Snapshot(Cli cli)
    {
        Argument<string> id = Id();
        Option<string?> name = SnapshotArgument.NameFlag();
        const string Description = "Take a snapshot of a sandbox's files, without its named volumes, and print its ID";
        return cli.CreateCommand("snapshot", Description, [id, name], async run =>
        {
            Sandbox sandbox = await SandboxCommands.GetAsync(run, run.Get(id));
            await run.Output.WriteLineAsync((await sandbox.SnapshotAsync(run.Get(name), run.Cancellation)).Id);
        });
    }

    public static Command Restore(Cli cli)
    {
        Argument<string> id = Id();
        Argument<string> reference = ObjectArguments.Id("snapshot");
        var confirmation = new Confirmation();
        const string Description = "Restart a sandbox with a snapshot's files. Its named volumes don't change";
        return cli.CreateCommand("restore", Description, [id, reference, confirmation.Force], async run =>
        {
            Sandbox sandbox = await SandboxCommands.GetAsync(run, run.Get(id));
            SnapshotInfo snapshot = await ResolveAsync(run, run.Get(reference), sandbox.Id);
            await confirmation.RequireAsync(
                run,
                $"This will stop the programs in sandbox '{sandbox.Id}', and replace its files with {SnapshotArgument.Describe(snapshot)}."
            );
            await sandbox.RestoreAsync(snapshot.ToHandle(), run.Cancellation);
            await run.Output.WriteLineAsync(sandbox.Id);
        });
    }

    public static Command Fork(Cli cli)
    {
        Argument<string> reference = ObjectArguments.Id("snapshot");
        Argument<string> id = new("new ID") { Description = "ID of the new sandbox" };
        Option<string[]> labels = Flag.Pairs("--label", "Labels of the new sandbox");
        return cli.CreateCommand("fork", "Start a new sandbox from a snapshot", [reference, id, labels], async run =>
        {
            Cli.Require(run.Get(id).Length > 0, "the new sandbox needs an ID");
            SandboxBuilder fork = Sandbox.FromSnapshot((await ResolveAsync(run, run.Get(reference), sandboxId: null)).ToHandle());
            foreach (string[] pair in (run.Get(labels) ?? []).Where(static l => l.Length > 0).Select(static l => l.Split('=', 2)))
            {
                fork = fork.Label(pair[0], pair.ElementAtOrDefault(1) ?? "");
            }

            await run.Output.WriteLineAsync((await run.Client.Sandboxes.GetOrCreateAsync(run.Get(id), fork, run.Cancellation)).Id);
        });
    }

    private static Argument<string> Id() => new("sandbox ID") { Description = "Exact ID of a sandbox that can be suspended" };

    private static async Task<SnapshotInfo> ResolveAsync(Invocation run, string reference, string? sandboxId)
    {
        SnapshotInfo snapshot = await SnapshotArgument.ResolveAsync(run, reference, s => s.SandboxId == sandboxId);
        Cli.Require(snapshot.Volume.Length == 0, $"snapshot {snapshot.Id} is of a volume. Use 'swarmctl volume restore'");
        return snapshot;
    }
}
