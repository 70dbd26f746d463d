// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Rpc;
using Availability = Swarm.Api.NodeSpec.Types.Availability;
using Claim = Swarm.Api.Ext.Claim;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl node</c> commands.</summary>
internal static class NodeCommands
{
    private const string ReservationLabel = "swarm.ext.v1.reserved";

    private static readonly Dictionary<string, Func<Node, string, bool>> _filters = new(StringComparer.Ordinal)
    {
        ["id"] = static (n, value) => n.Id.StartsWith(value, StringComparison.Ordinal),
        ["name"] = static (n, value) => Names.NodeName(n).StartsWith(value, StringComparison.Ordinal),
        ["role"] = static (n, value) => string.Equals(Wire.Name(n.Role), value, StringComparison.OrdinalIgnoreCase),
        ["membership"] = static (n, value) =>
            string.Equals(Wire.Name((n.Spec ?? new NodeSpec()).Membership), value, StringComparison.OrdinalIgnoreCase),
        ["label"] = static (n, value) => FilterFlag.HasLabel(n.Description?.Engine?.Labels, value),
        ["node.label"] = static (n, value) => FilterFlag.HasLabel(n.Spec?.Annotations?.Labels, value),
    };

    private static readonly Dictionary<string, string[]> _filterValues = new(StringComparer.Ordinal)
    {
        ["role"] = FilterFlag.ValuesOf<NodeRole>(),
        ["membership"] = FilterFlag.ValuesOf<NodeSpec.Types.Membership>(),
    };

    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "node",
            "Manage nodes",
            Change(cli, "activate", "Activate nodes so that they can receive tasks", static s => s.Availability = Availability.Active),
            Change(cli, "demote", "Demote nodes from managers to workers", static s => s.DesiredRole = NodeRole.Worker),
            DrainCommand.Build(cli),
            Inspect(cli),
            List(cli),
            LogsCommand.ForNodes(cli),
            Change(cli, "pause", "Pause nodes so that they keep their tasks but receive no new ones", static s =>
                s.Availability = Availability.Pause
            ),
            Change(cli, "promote", "Promote nodes to managers", static s => s.DesiredRole = NodeRole.Manager),
            PsCommand.ForNodes(cli),
            Remove(cli),
            Update(cli)
        );

    private static Command Change(Cli cli, string name, string description, Action<NodeSpec> change)
    {
        Argument<string[]> ids = ObjectArguments.Ids("node", help: NodeReference.SelfHelp);
        return cli.CreateCommand(name, description, [ids], run => run.ForEachAsync(ids, async id =>
            {
                Node node = await NodeReference.ResolveAsync(run, id);
                await run.Client.Nodes.UpdateAsync(node.Id, change, run.Cancellation);
            }));
    }

    private static Command Inspect(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("node", help: NodeReference.SelfHelp);
        Option<bool> all = new("--all", "-a") { Description = "Also show old tasks that were replaced or stopped" };
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect nodes", [ids, all, .. format.Symbols], run =>
            format.PrintEachAsync(run, ids, id => NodeReference.ResolveAsync(run, id), node => PrintAsync(run, node, run.Get(all)))
        );
    }

    private static async Task PrintAsync(Invocation run, Node node, bool all)
    {
        Names names = await run.ReadNamesAsync();
        IReadOnlyList<ClusterTask> tasks = await run.Client.Tasks.ListAsync(new() { NodeIds = { node.Id } }, run.Cancellation);
        string lastCopies = DescribeCopies(await run.Client.Nodes.ListLastCopiesAsync(node.Id, run.Cancellation));
        NodeFields.Of(node, await ReadLeaderOnlyWorkAsync(run, node), lastCopies).WriteTo(run.Output);
        ClusterTask[] shown = [.. tasks.Where(t => all || TaskTables.IsCurrent(t))];
        if (shown.Length > 0)
        {
            run.Output.WriteLine();
            TaskTables.Inspect(shown, tasks, names, run.Now).WriteTo(run.Output);
        }
    }

    // Read the claims as raw resources, which takes one call and works without a leader.
    private static async Task<string[]> ReadLeaderOnlyWorkAsync(Invocation run, Node node)
    {
        const string Kind = "swarm.ext.v1.claim";
        const string Prefix = "leader/";
        try
        {
            // Filter by ID prefix. Filtering by kind would make the manager sort every job in every queue.
            ListResourcesResponse claims = await new Control.ControlClient(run.Client.Invoker).ListResourcesAsync(
                new ListResourcesRequest { Filters = new() { IdPrefixes = { Prefix } } },
                cancellationToken: run.Cancellation
            );
            return
            [
                .. claims
                    .Resources.Where(static r => r.Kind == Kind && r.Payload?.Is(Claim.Descriptor) == true)
                    .Select(static r => r.Payload.Unpack<Claim>())
                    .Where(c => c.State == Claim.Types.State.Running && c.NodeId == node.Id)
                    .Select(static c => c.Work[Prefix.Length..])
                    .Order(StringComparer.Ordinal),
            ];
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unimplemented or StatusCode.InvalidArgument or StatusCode.NotFound)
        {
            // SwarmKit managers don't support claims.
            return [];
        }
        catch (RpcException e)
        {
            run.Cancellation.ThrowIfCancellationRequested();
            throw RpcErrors.ToSwarmException(e);
        }
    }

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        var filter = new FilterFlag(
            "name=node-1, role=manager, membership=accepted, node.label=KEY=VALUE or id=ID",
            _filters.Keys,
            _filterValues
        );
        return cli.CreateCommand("ls", "List nodes", [filter.Option, .. flags.Symbols], async run =>
        {
            IReadOnlyList<Node> all = await run.Client.Nodes.ListAsync(cancellationToken: run.Cancellation);
            Node[] nodes = Names.Sort(all.Where(n => filter.Matches(run, (key, value) => _filters[key](n, value))), Names.NodeName);
            run.PrintList(flags, nodes, static n => n.Id, () => Table(nodes, all.FindReplaced()));
        });
    }

    // Show the Problem column only if a node has a problem, and the Version column only if versions differ.
    private static TextTable Table(IReadOnlyList<Node> nodes, IReadOnlyDictionary<string, string> replaced)
    {
        string[] versions = [.. nodes.Select(static n => n.GetVersion())];
        string[] problems = [.. nodes.Select(n => replaced.GetValueOrDefault(n.Id) ?? n.GetProblem())];
        TextTable table = TextTable
            .Of(
                nodes,
                ("ID", static n => n.Id),
                ("Name", Names.NodeName),
                ("Membership", static n => Wire.Name(n.Spec?.Membership ?? default)),
                ("Status", static n => Wire.Name(n.Status?.State ?? NodeStatus.Types.State.Unknown)),
                ("Availability", static n => n.IsDraining() ? "DRAINING" : Wire.Name(n.Spec?.Availability ?? default)),
                ("Manager Status", static n => NodeFields.GetManagerStatus(n) + (n.ManagerStatus is { Leader: true } ? " *" : ""))
            )
            .AddColumn("Version", versions, isShown: versions.Where(static v => v.Length > 0).Distinct(StringComparer.Ordinal).Count() > 1)
            .AddHidden("Hostname", nodes.Select(static n => n.Description?.Hostname ?? ""))
            .AddHidden("Role", nodes.Select(static n => Wire.Name(n.Role)))
            .AddHidden("Address", nodes.Select(static n => n.Status?.Addr ?? ""))
            .AddHidden("Engine Version", nodes.Select(static n => n.Description?.Engine?.EngineVersion ?? ""));
        return problems.Any(static p => p.Length > 0) ? table.AddColumn("Problem", problems) : table;
    }

    private static Command Remove(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("node", help: NodeReference.SelfHelp);
        Option<bool> force = new("--force", "-f")
        {
            Description = "Remove a node even if it is not down, or has the last copy of some data. Its tasks run until you stop swarmd",
        };
        return cli.CreateCommand("remove", "Remove nodes", [ids, force], run => run.ForEachAsync(ids, async id =>
            {
                Node node = await NodeReference.ResolveAsync(run, id);
                IReadOnlyList<LastCopy> lost = run.Get(force) ? await run.Client.Nodes.ListLastCopiesAsync(node.Id, run.Cancellation) : [];
                await run.Client.Nodes.RemoveAsync(node.Id, run.Get(force), run.Cancellation);
                run.Output.WriteLine(id);
                await run.WarnAsync(
                    from copy in lost
                    group copy by copy.Kind into copies
                    select $"{Names.NodeName(node)} had the only copy of {DescribeCopies(copies)}. {AdviseAfterLoss(copies.Key)}"
                );
            }));
    }

    private static string DescribeCopies(IEnumerable<LastCopy> copies)
    {
        const int MaxNamed = 20;
        LastCopy[] all = [.. copies];
        return string.Join(", ", all.Take(MaxNamed)) + (all.Length > MaxNamed ? $" and {all.Length - MaxNamed} more" : "");
    }

    private static string AdviseAfterLoss(DataKind kind) =>
        kind switch
        {
            DataKind.Volume =>
                "Tasks that need such a volume wait until that machine rejoins, or you run 'swarmctl volume restore' with a snapshot from "
                    + "'swarmctl snapshot ls'. A workspace's volumes come back with 'swarmctl sandbox restore'. To start with an empty "
                    + "one, run 'swarmctl service forget-data' for a service, or 'swarmctl volume rm' for sandboxes",
            DataKind.Workspace =>
                "'swarmctl sandbox inspect' shows each one's latest snapshot, and 'swarmctl sandbox restore' goes back to it",
            _ => "Remove the records with 'swarmctl snapshot rm'",
        };

    private static Command Update(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("node", help: NodeReference.SelfHelp);
        var label = new EditFlags(Flag.Pairs, "--label", "node labels", EditFlags.KeyOf);
        Option<string?> availability = Flag.OneOf(
            "--availability",
            "active, pause (no new tasks) or drain (no tasks)",
            "active",
            "pause",
            "drain"
        );
        Option<string?> role = Flag.OneOf("--role", "worker or manager", "worker", "manager");
        return cli.CreateCommand("update", "Update a node", [id, label.Replace, .. label.Edits, availability, role], async run =>
        {
            Node node = await NodeReference.ResolveAsync(run, run.Get(id));
            if (run.Result.GetWord<Availability>(availability) == Availability.Drain)
            {
                await run.WarnAsync((await run.Client.Drains.PlanAsync([node.Id], cancellationToken: run.Cancellation)).Warnings);
            }

            await run.Client.Nodes.UpdateAsync(
                node.Id,
                spec =>
                {
                    spec.Annotations ??= new Annotations();
                    string? reservation = spec.Annotations.Labels.GetValueOrDefault(ReservationLabel);
                    label.Apply(run.Result, spec.Annotations.Labels);
                    if (reservation is not null && run.Result.GetResult(label.Replace) is { Implicit: false })
                    {
                        // Replacing the labels must not release a node that has run hostile code. That takes --label-rm.
                        spec.Annotations.Labels.TryAdd(ReservationLabel, reservation);
                    }

                    spec.Availability = run.Result.GetWord<Availability>(availability) ?? spec.Availability;
                    spec.DesiredRole = run.Result.GetWord<NodeRole>(role) ?? spec.DesiredRole;
                },
                run.Cancellation
            );
        });
    }
}
