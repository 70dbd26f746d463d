// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>A run that has an ID. Get one from <see cref="SwarmClient.Runs"/>.</summary>
/// <remarks>To connect to the run's ports or get its addresses, pass its ID to <see cref="SandboxOperations.FindAsync"/>.</remarks>
public class RunHandle : ProgramHandle
{
    private readonly SwarmClient? _client;

    /// <inheritdoc cref="ProgramHandle()"/>
    protected RunHandle() { }

    internal RunHandle(SwarmClient client, SandboxSession session)
        : base(session, commandId: "", session.Info.MaxOutputBytes) => _client = client;

    /// <summary>Gets the last known state. <see cref="RunOperations.GetAsync"/> returns a current one.</summary>
    public virtual SandboxState State => (SandboxState)Session.Info.State;

    /// <summary>Waits for the result, and collects the run's files. Any number of callers can wait, on any host.</summary>
    /// <remarks>If the run is removed before this handle has seen it end, the outcome is <see cref="RunOutcome.Canceled"/>.</remarks>
    /// <param name="options">Where to send output and files.</param>
    /// <param name="cancellationToken">Cancels the wait. The run continues.</param>
    /// <returns>The outcome, exit code, output and files. A nonzero exit code is not an exception.</returns>
    /// <exception cref="SwarmException">This handle has seen the run end, but the result is no longer available (NotFound).</exception>
    public virtual Task<RunResult> WaitAsync(RunResultOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new RunResultOptions();
        FileCollector.Check(options, Session.Info.CollectedPaths);
        return WaitAsync(SandboxInput.None, Session.Info.CollectedPaths, options, deliver: false, cancellationToken);
    }

    /// <summary>Kills the run, but keeps its ID and result. Its outcome becomes <see cref="RunOutcome.Canceled"/>, unless it has finished.</summary>
    /// <remarks>If its node hasn't confirmed the start yet, the run is killed without a grace period.</remarks>
    /// <returns>A task that completes when the request is committed.</returns>
    public virtual Task CancelAsync(CancellationToken cancellationToken = default) => Session.CancelRunAsync(cancellationToken);

    /// <summary>Kills the run, deletes its result and frees its ID. Does nothing if it is already gone.</summary>
    public virtual Task RemoveAsync(CancellationToken cancellationToken = default) => Session.RemoveAsync(cancellationToken);

    internal async Task<RunResult> WaitAsync(
        SandboxInput input,
        IReadOnlyList<string> paths,
        RunResultOptions options,
        bool deliver,
        CancellationToken cancellationToken
    )
    {
        // The result must not expire while this caller is still reading it.
        Duration lifetime = Session.Info.KeepResult;
        TimeSpan period = lifetime.ToTimeSpan() / 3;
        await using ITimer renewal = Session.Calls.Time.CreateTimer(
            state => _ = Session.BestEffortAsync(token => Session.RenewAsync(lifetime, token)),
            null,
            period,
            period
        );
        try
        {
            if (deliver)
            {
                await Session.StartAsync(input, options.Progress, cancellationToken);
            }
            else
            {
                await Session.WaitForNodeAsync(options.Progress, cancellationToken);
            }
        }
        catch (SandboxStoppedException)
        {
            // The reader turns this into a result.
        }

        RunResult result = await ReadResultAsync(options.StandardOutput, options.StandardError, cancellationToken);
        if (paths.Count > 0 && result.Outcome != RunOutcome.FailedToStart)
        {
            // A hostile container could send its files one byte at a time, or keep breaking the connection.
            TimeSpan limit = FileCollector.GetTimeout(options);
            using var timeout = new CancellationTokenSource(limit, Session.Calls.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
            try
            {
                await Session.OnNodeAsync(() => CollectAsync(either.Token), either.Token);
            }
            catch (Exception e)
                when ((e is SwarmException error && error.Code != SwarmErrorCode.Aborted)
                    || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
                )
            {
                // Files that can't be collected must not cost the rest of the result. If this client was closed, another can get both.
                string reason = timeout.IsCancellationRequested ? $"the files did not arrive within {limit.TotalSeconds:0} s" : e.Message;
                result.SetFiles(new Dictionary<string, byte[]>(), paths.Distinct().ToDictionary(static path => path, _ => reason));
            }
        }

        return result;

        async Task CollectAsync(CancellationToken stop)
        {
            var files = new FileCollector(options);
            foreach (string path in paths)
            {
                await files.CollectAsync(path, _client!.Tasks.ReadFilesAsync(Session.Info.TaskId, path, stop), stop);
            }

            result.SetFiles(files.Files, files.Skipped);
        }
    }
}
