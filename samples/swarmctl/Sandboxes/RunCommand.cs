// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl run</c> command. Its exit codes follow <c>docker run</c> and <c>timeout</c>.</summary>
internal static class RunCommand
{
    private const int TimedOut = 124;
    private const int Failed = 125;
    private const int Killed = 137;
    private const int MaxInputBytes = 64 << 20;
    private static readonly TimeSpan PipeCheckInterval = TimeSpan.FromSeconds(1);

    public static Command Build(Cli cli)
    {
        var flags = new RunFlags();
        Option<bool> input = RunFlags.Switch("--interactive", "Read all of standard input and pass it to the program").WithAlias("-i");
        Option<bool> remove = RunFlags.Switch("--rm", "Accepted for compatibility. Runs are always removed");
        Option<string?> id = Flag.Text("--id", "Start at most once under this ID. Rerun the command to reattach", "id");
        Option<string?> output = Flag.Text("--output", "Directory for collected files. Default: current directory", "path").WithAlias("-o");
        Option<long?> maxCollected = RunFlags.Size("--max-collected-bytes", "Maximum total size of collected files. Default: 64m");
        const string Description = "Run a container or process once, on any node. Example: swarmctl run alpine echo hello";
        return cli.CreateCommandWithExitCode("run", Description, [.. flags.Symbols, input, remove, id, output, maxCollected], async run =>
        {
            StandardStreams streams = cli.OpenStreams();
            var options = new RunOptions
            {
                Id = run.Get(id),
                StandardOutput = streams.Output,
                StandardError = streams.Error,
                OutputDirectory = run.Get(output) ?? ".",
                Progress = cli.IsLive ? new Reporter<string>(line => cli.Error.WriteLine(UntrustedText.Sanitize(line))) : null,
            };
            options.MaxCollectedBytes = run.Get(maxCollected) ?? options.MaxCollectedBytes;
            try
            {
                RunBuilder spec = flags.Read(run);
                spec = run.Get(input) ? spec.Input(await ReadInputAsync(streams, run.Cancellation)) : spec;

                // The console ignores a broken pipe, so "swarmctl run alpine yes | head" would otherwise run until its timeout.
                using var stop = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
                await using ITimer check = cli.Time.CreateTimer(_ => StopIfUnread(cli, stop), null, PipeCheckInterval, PipeCheckInterval);
                return await ReportAsync(run, await run.Client.RunAsync(spec, options, stop.Token));
            }
            catch (Exception e) when (e is SwarmException or IOException or UnauthorizedAccessException or ArgumentException)
            {
                await cli.Error.WriteLineAsync("Error: " + UntrustedText.Sanitize(e is SwarmException error ? error.Explain() : e.Message));
                return Failed;
            }
        });
    }

    private static void StopIfUnread(Cli cli, CancellationTokenSource stop)
    {
        if (cli.IsOutputClosed())
        {
            stop.Cancel();
        }
    }

    private static async Task<byte[]> ReadInputAsync(StandardStreams streams, CancellationToken cancellationToken)
    {
        Cli.Require(!streams.HasTerminal, "-i requires a pipe or a file. For an interactive session, use 'swarmctl task exec -it'");
        using var input = new MemoryStream();
        byte[] buffer = new byte[64 * 1024];
        int count;
        while ((count = await streams.Input.ReadAsync(buffer, cancellationToken)) > 0)
        {
            Cli.Require(input.Length + count <= MaxInputBytes, "standard input exceeds 64 MiB. Pass it with --file instead");
            await input.WriteAsync(buffer.AsMemory(0, count), cancellationToken);
        }

        return input.ToArray();
    }

    private static async Task<int> ReportAsync(Invocation run, RunResult result)
    {
        await TaskTarget.WarnAboutSkippedAsync(run, result.SkippedFiles);
        await run.WarnAsync([.. result.RefusedConnections.Select(static c => $"refused a connection to {c.Host}:{c.Port} ({c.Reason})")]);
        if (result.StandardOutput.IsTruncated || result.StandardError.IsTruncated)
        {
            await run.WarnAsync(["the output is incomplete because it exceeded --max-output or the run was interrupted"]);
        }

        if (result.Outcome != RunOutcome.Exited)
        {
            await run.Cli.Error.WriteLineAsync("Error: " + UntrustedText.Sanitize(result.ToString()));
        }

        // The run has been removed, so the skipped files are lost. Fail so that scripts notice.
        if (result is { IsSuccess: true, SkippedFiles.Count: > 0 })
        {
            await run.Cli.Error.WriteLineAsync("Error: some files were not collected. If they are too large, raise --max-collected-bytes");
            return Failed;
        }

        return result.Outcome switch
        {
            RunOutcome.Exited => result.ExitCode,
            RunOutcome.TimedOut => TimedOut,
            RunOutcome.OutOfMemory => Killed,
            _ => Failed,
        };
    }
}
