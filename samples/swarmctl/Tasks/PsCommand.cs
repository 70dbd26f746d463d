// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Runtime.ExceptionServices;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Compose;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service ps</c>, <c>swarmctl stack ps</c> and <c>swarmctl node ps</c> commands.</summary>
internal static class PsCommand
{
    private static readonly Dictionary<string, Func<ClusterTask, Names, string, bool>> _filters = new(StringComparer.Ordinal)
    {
        ["id"] = static (t, _, value) => t.Id.StartsWith(value, StringComparison.Ordinal),
        ["name"] = static (t, names, value) => PsTable.NameOf(t, names).StartsWith(value, StringComparison.Ordinal),
        ["node"] = static (t, names, value) => t.NodeId.StartsWith(value, StringComparison.Ordinal) || names.Node(t.NodeId) == value,
        ["desired-state"] = static (t, _, value) => string.Equals(Wire.Name(t.DesiredState), value, StringComparison.OrdinalIgnoreCase),
    };

    private static readonly Dictionary<string, string[]> _filterValues = new(StringComparer.Ordinal)
    {
        ["desired-state"] = FilterFlag.ValuesOf<TaskState>(),
    };

    /// <summary>Creates the <c>service ps</c> command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command ForServices(Cli cli)
    {
        Argument<string[]> ids = new("service ID") { Description = "Service IDs or names", Arity = ArgumentArity.OneOrMore };
        return Create(cli, "List the tasks of services, including each slot's previous tasks", ids, async (run, reference, filters) =>
            filters.ServiceIds.Add((await run.Client.Services.ResolveAsync(reference, run.Cancellation)).Id)
        );
    }

    /// <summary>Creates the <c>stack ps</c> command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command ForStacks(Cli cli)
    {
        Argument<string[]> names = new("stack") { Description = "Stack names", Arity = ArgumentArity.OneOrMore };
        return Create(cli, "List the tasks in stacks, including each slot's previous tasks", names, async (run, name, filters) =>
        {
            IReadOnlyList<Service> services = await run.Client.Services.ListAsync(
                new() { Labels = { [ObjectNaming.StackLabel] = name } },
                run.Cancellation
            );
            Cli.Require(services.Count > 0, $"nothing found in stack: {name}");
            filters.ServiceIds.AddRange(services.Select(static s => s.Id));
        });
    }

    /// <summary>Creates the <c>node ps</c> command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command ForNodes(Cli cli)
    {
        Argument<string[]> ids = new("node ID")
        {
            Description = "Node IDs or names (default: all nodes)" + NodeReference.SelfHelp,
            Arity = ArgumentArity.ZeroOrMore,
        };
        return Create(cli, "List the tasks on nodes, including stopped tasks", ids, async (run, reference, filters) =>
            filters.NodeIds.Add((await NodeReference.ResolveAsync(run, reference)).Id)
        );
    }

    private static Command Create(
        Cli cli,
        string description,
        Argument<string[]> ids,
        Func<Invocation, string, ListTasksRequest.Types.Filters, Task> select
    )
    {
        var flags = new ListFlags();
        var filter = new FilterFlag("name=web.1, node=node-1, desired-state=running or id=ID", _filters.Keys, _filterValues);
        Option<bool> current = new("--current") { Description = "Hide tasks that were replaced or stopped" };

        // Accepted for Docker compatibility. The table is never truncated.
        Option<bool> complete = new("--no-trunc") { Hidden = true };
        return cli.CreateCommand("ps", description, [ids, filter.Option, current, complete, .. flags.Symbols], async run =>
        {
            var request = new ListTasksRequest.Types.Filters();
            SwarmException? missing = null;
            if (run.Result.GetValue(ids) is { Length: > 0 })
            {
                try
                {
                    await run.ForEachAsync(ids, reference => select(run, reference, request));
                }
                catch (SwarmException e) when (request.ServiceIds.Count + request.NodeIds.Count > 0)
                {
                    missing = e; // Like docker, still list the remaining tasks.
                }
            }

            IReadOnlyList<ClusterTask> tasks = await run.Client.Tasks.ListAsync(request, run.Cancellation);
            Names names = await run.ReadNamesAsync();
            IEnumerable<ClusterTask> matching = tasks.Where(t => filter.Matches(run, (key, value) => _filters[key](t, names, value)));
            IReadOnlyList<ClusterTask> shown = PsTable.Sort(matching.Where(t => !run.Get(current) || TaskTables.IsCurrent(t)), names);
            run.PrintList(flags, shown, static t => t.Id, () => PsTable.Create(shown, names, run.Now));
            if (missing is not null)
            {
                ExceptionDispatchInfo.Throw(missing);
            }
        });
    }
}
