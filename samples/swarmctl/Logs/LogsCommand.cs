// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The commands <c>swarmctl service logs</c>, <c>task logs</c> and <c>node logs</c>.</summary>
internal static class LogsCommand
{
    // Limits the memory of a command that follows logs for a long time. After this number of new tasks, their lines have no
    // slot number.
    private const int MaxLookUps = 10_000;

    /// <summary>Creates the command for services. As in docker's tool, the user can also select a task.</summary>
    /// <param name="cli">The environment of the run.</param>
    public static Command ForServices(Cli cli) =>
        Create(
            cli,
            "service ID",
            "IDs or names of services, or IDs of tasks",
            "Print the output of services",
            async (run, reference, selector) =>
            {
                try
                {
                    selector.ServiceIds.Add((await run.Client.Services.ResolveAsync(reference, run.Cancellation)).Id);
                }
                catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound && ObjectNaming.IsId(reference))
                {
                    selector.TaskIds.Add((await run.Client.Tasks.GetAsync(reference, run.Cancellation)).Id);
                }
            }
        );

    /// <summary>Creates the command for tasks.</summary>
    /// <param name="cli">The environment of the run.</param>
    public static Command ForTasks(Cli cli) =>
        Create(
            cli,
            "task ID",
            "IDs of tasks. The first 4 characters of an ID are enough",
            "Print the output of tasks",
            async (run, reference, selector) => selector.TaskIds.Add((await run.Client.Tasks.ResolveAsync(reference, run.Cancellation)).Id)
        );

    /// <summary>Creates the command for nodes.</summary>
    /// <param name="cli">The environment of the run.</param>
    public static Command ForNodes(Cli cli) =>
        Create(
            cli,
            "node ID",
            "IDs or names of nodes" + NodeReference.SelfHelp,
            "Print the output of all tasks on nodes",
            async (run, reference, selector) => selector.NodeIds.Add((await NodeReference.ResolveAsync(run, reference)).Id)
        );

    private static Command Create(
        Cli cli,
        string argument,
        string argumentDescription,
        string description,
        Func<Invocation, string, LogSelector, Task> select
    )
    {
        Argument<string[]> ids = new(argument) { Description = argumentDescription, Arity = ArgumentArity.OneOrMore };
        var flags = new LogFlags();
        return cli.CreateCommand("logs", description, [ids, .. flags.All], async run =>
        {
            var selector = new LogSelector();
            foreach (string reference in run.Get(ids))
            {
                await select(run, reference, selector);
            }

            await PrintAsync(run, selector, flags);
        });
    }

    private static async Task PrintAsync(Invocation run, LogSelector selector, LogFlags flags)
    {
        Names names = await run.ReadNamesAsync();
        Dictionary<string, ClusterTask> tasks = await ReadTasksAsync(run, selector);
        var lookedUp = new HashSet<string>(StringComparer.Ordinal);
        (TextWriter Writer, string TaskId)? openLine = null;
        await foreach (LogMessage message in run.Client.Logs.ReadSortedAsync(selector, flags.GetOptions(run), run.Cancellation))
        {
            string id = message.Context.TaskId;
            TextWriter writer = message.Stream == LogStream.Stderr ? run.Cli.Error : run.Output;
            if (openLine is { } open && open != (writer, id))
            {
                await open.Writer.WriteLineAsync();
                openLine = null;
            }

            if (id.Length == 0 || message.Context.NodeId.Length == 0)
            {
                // This message comes from the manager. It says which lines are missing.
                await run.Cli.Error.WriteLineAsync("Warning: " + message.Data.ToStringUtf8().TrimEnd('\n', '\r'));
                continue;
            }

            if (!tasks.ContainsKey(id) && lookedUp.Count < MaxLookUps && lookedUp.Add(id))
            {
                // This task is newer than the list of tasks. Its node can be new, too.
                names = await run.ReadNamesAsync();
                tasks = await ReadTasksAsync(run, selector);
            }

            string slot =
                tasks.TryGetValue(id, out ClusterTask? task) && names.HasSlotNumber(task)
                    ? "." + task.Slot.ToString(CultureInfo.InvariantCulture)
                    : "";

            // Without prefixes, the fragments of a long line are joined again.
            bool isOpen = flags.IsBare(run) && !message.Data.Span.EndsWith("\n"u8);
            await writer.WriteAsync(
                flags.Format(run, message, names.Service(message.Context.ServiceId) + slot, names.Node(message.Context.NodeId))
                    + (isOpen ? "" : writer.NewLine)
            );
            openLine = isOpen ? (writer, id) : null;
            run.RequireReader();
        }

        if (openLine is { } last)
        {
            await last.Writer.WriteLineAsync();
        }
    }

    // A task must match all filters of a list, but only one filter of a log selector.
    private static async Task<Dictionary<string, ClusterTask>> ReadTasksAsync(Invocation run, LogSelector selector)
    {
        ListTasksRequest.Types.Filters[] filters =
        [
            new() { ServiceIds = { selector.ServiceIds } },
            new() { NodeIds = { selector.NodeIds } },
            new() { IdPrefixes = { selector.TaskIds } },
        ];
        var tasks = new Dictionary<string, ClusterTask>(StringComparer.Ordinal);
        foreach (ListTasksRequest.Types.Filters filter in filters.Where(static f => f.CalculateSize() > 0))
        {
            foreach (ClusterTask task in await run.Client.Tasks.ListAsync(filter, run.Cancellation))
            {
                tasks[task.Id] = task;
            }
        }

        return tasks;
    }
}
