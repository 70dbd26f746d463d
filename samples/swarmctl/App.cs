// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds and runs the command-line interface.</summary>
internal static class App
{
    /// <summary>The exit code for a failed command. SwarmKit's swarmctl uses 255.</summary>
    public const int Failure = 1;

    /// <summary>The conventional shell exit code for Ctrl-C.</summary>
    public const int Interrupted = 130;

    /// <summary>Parses and runs a command.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <param name="arguments">The command-line arguments.</param>
    /// <param name="cancellationToken">Cancels the command.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(Cli cli, string[] arguments, CancellationToken cancellationToken = default)
    {
        RootCommand root = Build(cli);
        ParseResult result = root.Parse(ExecArguments.Mark(root, ImageArguments.ToFlags(root, arguments)), Configuration);
        if (FindError(result) is { } mistake && result.Action is not HelpAction)
        {
            string command = CommandPath(result);
            await cli.Error.WriteLineAsync($"Error: {mistake}", CancellationToken.None);
            if (CommandSuggestion.Find(result, command) is { } suggestion)
            {
                await cli.Error.WriteLineAsync($"Did you mean '{suggestion}'?", CancellationToken.None);
            }

            await cli.Error.WriteLineAsync($"Run '{command} --help' to list its arguments and flags.", CancellationToken.None);
            return Failure;
        }

        try
        {
            var configuration = new InvocationConfiguration
            {
                Output = cli.Output,
                Error = cli.Error,
                EnableDefaultExceptionHandler = false,
            };
            return await result.InvokeAsync(configuration, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // The user pressed Ctrl-C, or a reader such as "head" closed the pipe.
            return Interrupted;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled && cancellationToken.IsCancellationRequested)
        {
            return Interrupted;
        }
        catch (RpcException e)
        {
            await cli.Error.WriteLineAsync("Error: " + RpcErrors.ToSwarmException(e).Explain(), CancellationToken.None);
            return Failure;
        }
        catch (Exception e) when (e is SwarmException or IOException or UnauthorizedAccessException)
        {
            await cli.Error.WriteLineAsync("Error: " + (e is SwarmException error ? error.Explain() : e.Message), CancellationToken.None);
            return Failure;
        }
        catch (Exception e)
        {
            // Anything else is a bug in swarmctl, but still print one line rather than a stack trace.
            await cli.Error.WriteLineAsync($"Error: internal error: {e.GetType().Name}: {e.Message}", CancellationToken.None);
            return Failure;
        }
    }

    /// <summary>
    /// Gets the parser settings. Response files are disabled so that values can start with '@', as in <c>--cron @daily</c>.
    /// </summary>
    internal static ParserConfiguration Configuration => new() { ResponseFileTokenReplacer = null };

    /// <summary>Creates the root command with all subcommands.</summary>
    /// <param name="cli">The CLI context.</param>
    public static RootCommand Build(Cli cli)
    {
        var root = new RootCommand("Control a swarm cluster")
        {
            ClusterCommands.Build(cli),
            NodeCommands.Build(cli),
            ServiceCommands.Build(cli),
            StackCommands.Build(cli),
            TaskCommands.Build(cli),
            RunCommand.Build(cli),
            SandboxCommands.Build(cli),
            CopyCommand.Build(cli),
            PortForwardCommand.Build(cli),
            WorkCommands.Build(cli),
            new SecretCommands(cli).Build(),
            new ConfigCommands(cli).Build(),
            NetworkCommands.Build(cli),
            HostCommands.Build(cli),
            VolumeCommands.Build(cli),
            SnapshotCommands.Build(cli),
            CustomResourceCommands.Build(cli),
            ImageCommands.Build(cli),
            BackupCommands.Backup(cli),
            BackupCommands.Restore(cli),
            ClientCommands.Build(cli),
            DashboardCommands.Build(cli),
            EventsCommand.Build(cli),
            StatsCommand.Build(cli),
            DiskUsageCommand.Build(cli),
            CompletionCommand.Build(cli),
            HelpCommand.Build(cli),
            VersionCommand.Build(cli),
        };
        root.Subcommands.Add(CompletionCommand.BuildWords(cli, root));
        root.Options.Add(cli.Socket);
        root.Options.Add(cli.ClientFile);
        root.Options.Add(cli.NoResolve);
        root.Options.Add(cli.AllowStale);
        root.SetAction(static result => new HelpAction().Invoke(result));
        return root;
    }

    // The parser treats unknown flags as positional arguments. Without this check, "service create --replcas 3 nginx" would create a
    // service with the image "3".
    private static string? FindError(ParseResult result)
    {
        Token[] words = [.. result.Tokens.TakeWhile(static t => t.Type != TokenType.DoubleDash)];
        string? flag = result
            .CommandResult.Command.Arguments.SelectMany(a => result.GetResult(a)?.Tokens ?? [])
            .Where(t => words.Contains(t))
            .Select(static t => t.Value)
            .Concat(result.UnmatchedTokens)
            .FirstOrDefault(static word => word.Length > 1 && word[0] == '-');
        if (flag is not null)
        {
            return $"unknown flag {flag}";
        }

        return result.Errors.Count > 0 ? result.Errors[0].Message : null;
    }

    private static string CommandPath(ParseResult result)
    {
        var names = new List<string>();
        for (var command = result.CommandResult; command is not null; command = command.Parent as System.CommandLine.Parsing.CommandResult)
        {
            names.Add(command.Command is RootCommand ? "swarmctl" : command.Command.Name);
        }

        names.Reverse();
        return string.Join(' ', names);
    }
}
