// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl completion</c> command and the hidden command that its scripts call.</summary>
internal static class CompletionCommand
{
    // Keep the prompt responsive. If the cluster doesn't answer in time, only static completions are offered.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        Command Script(string shell, string script)
        {
            var command = new Command(shell, $"Print the {shell} completion script, which starts with installation instructions");
            command.SetAction(_ =>
            {
                // Shells require LF line endings, even on Windows.
                cli.Output.Write($"{script}\n");
                return 0;
            });
            return command;
        }

        return Cli.CreateGroup(
            "completion",
            "Generate shell completion scripts",
            Script("bash", ShellScripts.Bash),
            Script("fish", ShellScripts.Fish),
            Script("zsh", ShellScripts.Zsh)
        );
    }

    /// <summary>Creates the hidden <c>__complete</c> command, which prints completion candidates.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command BuildWords(Cli cli, RootCommand root)
    {
        Argument<string[]> words = new("words") { Arity = ArgumentArity.ZeroOrMore };
        var command = new Command("__complete") { words };
        command.Hidden = true;
        command.SetAction(
            async (result, cancellationToken) =>
            {
                string[] all = result.GetValue(words) ?? [];
                string start = all.Length == 0 || all[^1] == "=" ? "" : all[^1];
                string[] before = all.Length == 0 ? [] : all[..^1];
                var position = new CommandPosition(root, before);
                IEnumerable<CompletionWord> found = position
                    .GetWords(start)
                    .Concat(await ReadNamesAsync(cli, root.Parse(before), position, start, cancellationToken));
                foreach (CompletionWord word in found.Where(w => w.Value.StartsWith(start, StringComparison.Ordinal)))
                {
                    cli.Output.Write($"{word.Value}\t{word.Description}\n");
                }

                return 0;
            }
        );
        return command;
    }

    private static async Task<IEnumerable<CompletionWord>> ReadNamesAsync(
        Cli cli,
        ParseResult connection,
        CommandPosition position,
        string start,
        CancellationToken cancellationToken
    )
    {
        if (position.Kind.Length == 0 || start.StartsWith('-'))
        {
            return [];
        }

        try
        {
            using var limit = new CancellationTokenSource(_timeout, cli.Time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
            await using SwarmClient client = cli.Connect(connection);
            IEnumerable<CompletionWord> names = await ObjectNames.ReadAsync(client, position.Kind, linked.Token);
            return position.ContinuesAfterName ? names.Select(static n => n with { Value = n.Value + "=" }) : names;
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException or IOException or UnauthorizedAccessException)
        {
            // Printing an error would garble the prompt. The user will see it when they run the command.
            return [];
        }
    }
}
