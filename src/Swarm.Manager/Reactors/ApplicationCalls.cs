// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Runs application code that may block, hang or ignore cancellation, without stalling the caller. Use it from one mailbox.</summary>
internal sealed class ApplicationCalls(IMailboxFactory mailboxes)
{
    // How long a canceled call gets to unwind before it is abandoned.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly HashSet<string> _running = new(StringComparer.Ordinal);

    /// <summary>Runs the code outside the mailbox, and rethrows its exception. Calls with the same key never overlap.</summary>
    /// <exception cref="TimeoutException">The call timed out, or an abandoned call with this key is still running.</exception>
    public async Task RunAsync(string key, Func<CancellationToken, Task> code, TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (!_running.Add(key))
        {
            throw new TimeoutException(
                "An earlier call ignored its cancellation token and is still running. If it never returns, restart this node."
            );
        }

        // Not disposed, because an abandoned call may still use the token. It owns no timer.
        var cancellation = new CancellationTokenSource();
        Task<ExceptionDispatchInfo?> call = CaptureAsync(key, () => code(cancellation.Token));
        if (await CompletesAsync(call, timeout, cancellationToken))
        {
            (await call)?.Throw();
            return;
        }

        _ = mailboxes.RunApplicationCodeAsync("cancel-extension", () =>
        {
            Cancel(cancellation);
            return Task.CompletedTask;
        });
        await CompletesAsync(call, Grace, CancellationToken.None);
        cancellationToken.ThrowIfCancellationRequested();
        throw new TimeoutException($"The call did not complete within {GoDuration.Describe(timeout)} and was canceled.");
    }

    private static void Cancel(CancellationTokenSource cancellation)
    {
        try
        {
            cancellation.Cancel();
        }
        catch (AggregateException)
        {
            // One of the application's callbacks threw. The others have run, and the call already counts as failed.
        }
    }

    private async Task<ExceptionDispatchInfo?> CaptureAsync(string key, Func<Task> code)
    {
        try
        {
            await mailboxes.RunApplicationCodeAsync("extension", code);
            return null;
        }
        catch (Exception e)
        {
            return ExceptionDispatchInfo.Capture(e);
        }
        finally
        {
            _running.Remove(key);
        }
    }

    private async Task<bool> CompletesAsync(Task call, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            await call.WaitAsync(timeout, mailboxes.Time, cancellationToken);
            return true;
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            return false;
        }
    }
}
