// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Objects;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl task</c> commands.</summary>
internal static class TaskCommands
{
    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI environment.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "task",
            "Manage tasks",
            ExecCommand.Build(cli),
            Inspect(cli),
            List(cli),
            LogsCommand.ForTasks(cli),
            Remove(cli),
            WhyCommand.ForTasks(cli)
        );

    /// <summary>Creates the task ID argument.</summary>
    public static Argument<string> Id() => new("task ID") { Description = "Task ID, which can be shortened to 4 characters" };

    private static Command Inspect(Cli cli)
    {
        Argument<string> id = Id();
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect a task", [id, .. format.Symbols], async run =>
        {
            ClusterTask task = await run.Client.Tasks.ResolveAsync(run.Get(id), run.Cancellation);
            if (!format.TryPrint(run, task))
            {
                IReadOnlyDictionary<string, string> references = await ReferenceNames.ReadAsync(run, [task.Spec]);
                TaskFields.Of(task, await run.ReadNamesAsync(), references, run.Now).WriteTo(run.Output);
            }
        });
    }

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        Option<bool> all = new("--all", "-a") { Description = "Also show old tasks that were replaced or stopped" };
        return cli.CreateCommand("ls", "List tasks", flags.Symbols.Prepend(all), async run =>
        {
            IReadOnlyList<ClusterTask> tasks = await run.Client.Tasks.ListAsync(cancellationToken: run.Cancellation);
            Names names = await run.ReadNamesAsync();
            IReadOnlyList<ClusterTask> shown = PsTable.Sort(tasks.Where(t => run.Get(all) || TaskTables.IsCurrent(t)), names);
            run.PrintList(flags, shown, static t => t.Id, () => TaskTables.List(shown, tasks, names, run.Now));
        });
    }

    private static Command Remove(Cli cli)
    {
        Argument<string> id = Id();
        return cli.CreateCommand("remove", "Remove a task", [id], async run =>
        {
            ClusterTask task = await run.Client.Tasks.ResolveAsync(run.Get(id), run.Cancellation);
            await run.Client.Tasks.RemoveAsync(task.Id, run.Cancellation);
            run.Output.WriteLine(task.Id);
        });
    }
}
