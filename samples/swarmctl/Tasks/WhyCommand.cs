// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service why</c> and <c>swarmctl task why</c> commands.</summary>
internal static class WhyCommand
{
    /// <summary>Creates the command for services.</summary>
    /// <param name="cli">The CLI environment.</param>
    public static Command ForServices(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        Option<bool> all = All();
        var format = new FormatFlag();
        const string Description = "Explain why a service's tasks are not running, and why previous tasks stopped";
        return cli.CreateCommand("why", Description, [id, all, format.Option], async run =>
        {
            ServiceExplanation story = await run.Client.Services.ExplainAsync(run.Get(id), run.Cancellation);
            if (!format.TryPrint(run, ExplanationWriter.ToStruct(story)))
            {
                new ExplanationWriter(run.Output, run.Now, run.Get(all)).Write(story);
            }
        });
    }

    /// <summary>Creates the command for tasks.</summary>
    /// <param name="cli">The CLI environment.</param>
    public static Command ForTasks(Cli cli)
    {
        Argument<string> id = TaskCommands.Id();
        Option<bool> all = All();
        var format = new FormatFlag();
        const string Description = "Explain why a task is not running, and why previous tasks in its slot stopped";
        return cli.CreateCommand("why", Description, [id, all, format.Option], async run =>
        {
            SlotExplanation story = await run.Client.Tasks.ExplainAsync(run.Get(id), run.Cancellation);
            if (!format.TryPrint(run, ExplanationWriter.ToStruct(story)))
            {
                new ExplanationWriter(run.Output, run.Now, run.Get(all)).Write(story);
            }
        });
    }

    private static Option<bool> All() => new("--all", "-a") { Description = "Show every slot and every node" };
}
