// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Client;
using Swarm.Compose;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// The <c>swarmctl stack</c> commands. They take the same flags as <c>docker stack</c> and recognize stacks that it deployed.
/// </summary>
internal static class StackCommands
{
    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "stack",
            "Manage stacks: multi-service applications defined in Compose files",
            Format(cli),
            StackDeployCommand.Build(cli),
            List(cli),
            PsCommand.ForStacks(cli),
            Remove(cli),
            ServiceCommands.ListOfStack(cli)
        );

    private static Command Format(Cli cli)
    {
        var files = new ComposeFlags();
        Option<bool> keep = new("--skip-interpolation") { Description = "Do not interpolate variables" };
        return cli.CreateCommand(
            "config",
            "Print the merged Compose files, with all values in long syntax",
            [.. files.Symbols, keep],
            run =>
            {
                ComposeOptions options = files.GetOptions(run);
                options.KeepVariables = run.Get(keep);
                options.OnWarning = warning => run.Cli.Error.WriteLine($"Warning: {warning}");
                return run.Output.WriteAsync(ComposeFile.Format(files.GetFiles(run), options));
            }
        );
    }

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        return cli.CreateCommand("ls", "List stacks", flags.Symbols, async run =>
        {
            IReadOnlyList<StackSummary> stacks = await run.Client.ListStacksAsync(run.Cancellation);
            Struct[] objects =
            [
                .. stacks.Select(static s => Structs.Of(("name", Structs.Text(s.Name)), ("services", Value.ForNumber(s.Services)))),
            ];
            run.PrintList(
                flags,
                objects,
                static o => o.Fields["name"].StringValue,
                () =>
                    TextTable.Of(
                        stacks,
                        ("Name", static s => s.Name),
                        ("Services", static s => s.Services.ToString(CultureInfo.InvariantCulture))
                    )
            );
        });
    }

    private static Command Remove(Cli cli)
    {
        Argument<string[]> names = new("stack") { Description = "Stack names", Arity = ArgumentArity.OneOrMore };
        Option<bool?> detach = new("--detach", "-d") { Description = "Do not wait for all tasks to stop (default true)" };
        return cli.CreateCommand("rm", "Remove stacks, including their services, secrets, configs and networks", [names, detach], run =>
        {
            ServiceWaitOptions? wait = run.Get(detach) == false ? new ServiceWaitOptions() : null;
            return run.ForEachAsync(names, async name =>
            {
                var progress = new Reporter<StackChange>(change => run.Output.WriteLine(change));
                if ((await run.Client.RemoveStackAsync(name, wait, progress, run.Cancellation)).Count == 0)
                {
                    await run.Cli.Error.WriteLineAsync($"Nothing found in stack: {name}");
                }
            });
        });
    }
}
