// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Help;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The context shared by all commands: output writers, clock and cluster connection.</summary>
/// <param name="output">The writer for results.</param>
/// <param name="error">The writer for errors.</param>
/// <param name="connect">Creates a client for a control socket.</param>
/// <param name="live">Whether output goes to a terminal, so progress can be redrawn in place.</param>
internal sealed class Cli(TextWriter output, TextWriter error, TimeProvider time, Func<string, SwarmClient> connect, bool live)
{
    /// <summary>The environment variable that specifies the control socket path.</summary>
    public const string SocketVariable = "SWARM_SOCKET";

    /// <summary>The environment variable that specifies the client file path.</summary>
    public const string ClientVariable = "SWARM_CLIENT";

    // Read-only commands that can run while the cluster has no leader.
    private static readonly string[] ReadOnlyCommands = ["ls", "inspect", "ps", "why", "history", "services"];

    // Docker-compatible aliases. The "deploy" and "rm" entries apply only to stack commands.
    private static readonly Dictionary<string, string[]> Aliases = new(StringComparer.Ordinal)
    {
        ["ls"] = ["list"],
        ["remove"] = ["rm"],
        ["rm"] = ["remove", "down"],
        ["deploy"] = ["up"],
    };

    private const string DefaultSocket = "/var/run/swarmd.sock";

    /// <summary>Gets the writer for results.</summary>
    public TextWriter Output => output;

    /// <summary>Gets the writer for errors.</summary>
    public TextWriter Error => error;

    /// <summary>Gets the clock.</summary>
    public TimeProvider Time => time;

    /// <summary>Gets whether output goes to a terminal, so progress can be redrawn in place.</summary>
    public bool IsLive => live;

    /// <summary>Gets the image digest resolver, or null if registry lookups are disabled.</summary>
    public ImageResolver? Images { get; init; }

    /// <summary>Gets the function that opens the raw standard streams.</summary>
    public Func<StandardStreams> OpenStreams { get; init; } = StandardStreams.Open;

    /// <summary>Gets the function that detects a closed output pipe. The default always returns false.</summary>
    public Func<bool> IsOutputClosed { get; init; } = static () => false;

    /// <summary>Gets the flag that specifies the control socket path.</summary>
    public Option<string> Socket { get; } =
        new("--socket", "-s")
        {
            Description = $"Manager control socket. Set {SocketVariable} to change the default",
            Recursive = true,
            HelpName = "path",
            DefaultValueFactory = static _ =>
                Environment.GetEnvironmentVariable(SocketVariable) is { Length: > 0 } path ? path : DefaultSocket,
        };

    /// <summary>Gets the flag that specifies the client file path.</summary>
    public Option<string?> ClientFile { get; } =
        new("--client")
        {
            Description = $"Client file from 'swarmctl client create', for remote access. Set {ClientVariable} to change the default",
            Recursive = true,
            HelpName = "path",
        };

    /// <summary>Gets the flag that prints IDs instead of names.</summary>
    public Option<bool> NoResolve { get; } =
        new("--no-resolve", "-n") { Description = "Do not try to map IDs to names when displaying them", Recursive = true };

    /// <summary>Gets the flag that allows stale reads while the cluster has no leader.</summary>
    public Option<bool> AllowStale { get; } =
        new("--allow-stale")
        {
            Description = "Show the last known state if the cluster has no leader (default in a terminal)",
            Recursive = true,
        };

    /// <summary>Throws a user-facing error if a condition is false.</summary>
    /// <param name="message">The one-line error message.</param>
    /// <exception cref="SwarmException">The condition is false.</exception>
    public static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }

    /// <summary>Creates a command that performs an action.</summary>
    /// <param name="name">The name of the command.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="symbols">The command's arguments and options.</param>
    /// <param name="run">The action.</param>
    public Command CreateCommand(string name, string description, IEnumerable<Symbol> symbols, Func<Invocation, Task> run) =>
        CreateCommandWithExitCode(name, description, symbols, async invocation =>
        {
            await run(invocation);
            return 0;
        });

    /// <summary>Creates a command whose action returns the exit code.</summary>
    /// <param name="name">The name of the command.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="symbols">The command's arguments and options.</param>
    /// <param name="run">The action.</param>
    public Command CreateCommandWithExitCode(string name, string description, IEnumerable<Symbol> symbols, Func<Invocation, Task<int>> run)
    {
        var command = new Command(name, description);
        Array.ForEach(Aliases.GetValueOrDefault(name, []), command.Aliases.Add);
        foreach (Symbol symbol in symbols)
        {
            if (symbol is Argument argument)
            {
                command.Arguments.Add(argument);
            }
            else
            {
                command.Options.Add((Option)symbol);
            }
        }

        command.SetAction(
            async (result, cancellationToken) =>
            {
                await using SwarmClient client = Connect(result);
                SwarmClient reader = ShouldAllowStaleReads(result) ? WithStaleReads(client) : client;
                return await run(new Invocation(this, result, reader.AcceptIdPrefixes(), cancellationToken));
            }
        );
        return command;
    }

    // Scripts must opt in to stale reads so that they don't act on outdated state by accident.
    private bool ShouldAllowStaleReads(ParseResult result) =>
        ReadOnlyCommands.Contains(result.CommandResult.Command.Name) && (live || result.GetValue(AllowStale));

    private SwarmClient WithStaleReads(SwarmClient client)
    {
        int warnings = 0;
        return client.AllowStaleReads(since =>
        {
            if (Interlocked.Increment(ref warnings) == 1)
            {
                // Say "at least" because a restarted manager doesn't know when the leader was lost.
                error.WriteLine(
                    "Warning: this state may be stale because the cluster has had no leader for at least "
                        + $"{Human.FormatDuration(time.GetUtcNow() - since).ToLowerInvariant()}. Start a majority of the managers."
                );
            }
        });
    }

    /// <summary>Connects to the cluster. Flags take precedence over environment variables, and a client file over a socket.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <exception cref="SwarmException">
    /// Both <c>--client</c> and <c>--socket</c> were specified, or the client file cannot be read.
    /// </exception>
    public SwarmClient Connect(ParseResult result)
    {
        bool isSocketSet = result.IsSet(Socket);
        string? file = result.GetValue(ClientFile);
        Require(file is null || !isSocketSet, "use --client or --socket, not both");
        file ??= isSocketSet ? null : Environment.GetEnvironmentVariable(ClientVariable);
        return string.IsNullOrEmpty(file) ? connect(result.GetValue(Socket)!) : SwarmClient.FromFile(file, time);
    }

    /// <summary>Creates a command group, which prints its help when invoked without a subcommand.</summary>
    /// <param name="name">The name of the command.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="commands">The subcommands.</param>
    public static Command CreateGroup(string name, string description, params Command[] commands)
    {
        var group = new Command(name, description);
        foreach (Command command in commands)
        {
            group.Subcommands.Add(command);
        }

        group.SetAction(static result => new HelpAction().Invoke(result));
        return group;
    }
}
