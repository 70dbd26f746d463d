// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service logs</c>, <c>task logs</c> and <c>node logs</c> commands.</summary>
internal static class LogsCommand
{
    // Bounds memory use with --follow. After this many tasks, lines from new tasks are printed without a slot number.
    private const int MaxLookups = 10_000;

    /// <summary>Creates the <c>service logs</c> command. Like Docker's, it also accepts task IDs.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command ForServices(Cli cli) =>
        Create(cli, "service ID", "Service IDs or names, or task IDs", "Fetch the logs of services", async (run, reference, selector) =>
        {
            try
            {
                selector.ServiceIds.Add((await run.Client.Services.ResolveAsync(reference, run.Cancellation)).Id);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound && ObjectNaming.IsId(reference))
            {
                selector.TaskIds.Add((await run.Client.Tasks.GetAsync(reference, run.Cancellation)).Id);
            }
        });

    /// <summary>Creates the <c>task logs</c> command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command ForTasks(Cli cli) =>
        Create(
            cli,
            "task ID",
            "Task IDs, which can be shortened to 4 characters",
            "Fetch the logs of tasks",
            async (run, reference, selector) => selector.TaskIds.Add((await run.Client.Tasks.ResolveAsync(reference, run.Cancellation)).Id)
        );

    /// <summary>Creates the <c>node logs</c> command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command ForNodes(Cli cli) =>
        Create(
            cli,
            "node ID",
            "Node IDs or names" + NodeReference.SelfHelp,
            "Fetch the logs of all tasks on the specified nodes",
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
        var output = new LogOutput(run);
        bool isBare = flags.IsBare(run);
        (TextWriter Writer, string TaskId)? openLine = null;
        var formatters = new Dictionary<string, Func<LogMessage, string>>(StringComparer.Ordinal);
        LogSubscriptionOptions options = flags.GetOptions(run);
        await foreach (LogMessage message in output.FlushWhenIdleAsync(stop => run.Client.Logs.ReadSortedAsync(selector, options, stop)))
        {
            string id = message.Context.TaskId;
            TextWriter writer = message.Stream == LogStream.Stderr ? run.Cli.Error : run.Output;
            if (openLine is { } open && open != (writer, id))
            {
                output.WriteLine(open.Writer, "");
                openLine = null;
            }

            if (id.Length == 0 || message.Context.NodeId.Length == 0)
            {
                // This is a notice from the manager about missing lines.
                output.WriteLine(run.Cli.Error, "Warning: " + message.Data.ToStringUtf8().TrimEnd('\n', '\r'));
                continue;
            }

            if (!formatters.TryGetValue(id, out Func<LogMessage, string>? format))
            {
                format = await CreateFormatterAsync(message.Context);
                if (formatters.Count < MaxLookups)
                {
                    formatters.Add(id, format);
                }
            }

            // When there are no prefixes, reassemble long lines from their fragments.
            bool isOpen = isBare && !message.Data.Span.EndsWith("\n"u8);
            output.Write(writer, format(message));
            output.Write(writer, isOpen ? "" : writer.NewLine);
            openLine = isOpen ? (writer, id) : null;
        }

        if (openLine is { } last)
        {
            await last.Writer.WriteLineAsync();
        }

        async Task<Func<LogMessage, string>> CreateFormatterAsync(LogContext context)
        {
            if (!tasks.ContainsKey(context.TaskId) && formatters.Count < MaxLookups)
            {
                // The task was created after the list was fetched. Its node may be new too.
                output.Flush();
                names = await run.ReadNamesAsync();
                tasks = await ReadTasksAsync(run, selector);
            }

            string slot =
                tasks.TryGetValue(context.TaskId, out ClusterTask? task) && names.HasSlotNumber(task)
                    ? "." + task.Slot.ToString(CultureInfo.InvariantCulture)
                    : "";
            return flags.CreateFormatter(run, context.TaskId, names.Service(context.ServiceId) + slot, names.Node(context.NodeId));
        }
    }

    // List filters are ANDed but log selector fields are ORed, so query each field separately.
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
