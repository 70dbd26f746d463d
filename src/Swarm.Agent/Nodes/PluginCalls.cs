// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Threading;
using Swarm.Core;

namespace Swarm.Agent.Nodes;

/// <summary>
/// Calls an executor or networking plugin in a separate mailbox, because it may block. Exceptions are logged instead of propagated. Use
/// this class only in the agent's mailbox.
/// </summary>
/// <param name="plugin">The executor or networking plugin.</param>
/// <param name="pluginMailbox">The mailbox that runs plugin code.</param>
/// <param name="time">The agent's clock.</param>
/// <param name="logFailure">Logs the attempted operation and the reason it failed.</param>
internal sealed class PluginCalls<T>(T plugin, Mailbox pluginMailbox, TimeProvider time, Action<string, string> logFailure)
{
    private readonly SortedDictionary<string, (string Reason, Action Retry)> _failed = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _loggedReasons = new(StringComparer.Ordinal);

    /// <summary>Gets a description of a change whose latest attempt failed, or an empty string if there is none.</summary>
    internal string Problem => _failed.Select(static failed => $"could not {failed.Key}: {failed.Value.Reason}").FirstOrDefault("");

    /// <summary>Gets a task that completes when the plugin has processed all queued changes.</summary>
    internal Task Changes { get; private set; } = Task.CompletedTask;

    /// <summary>Queues a change behind all earlier ones.</summary>
    internal void Change(string what, Func<T, CancellationToken, Task> call, TimeSpan timeout) =>
        Changes = CallAfterAsync(Changes, what, call, timeout);

    /// <summary>Resends the failed changes, unless newer ones that might supersede them are still queued.</summary>
    internal void RetryFailedChanges()
    {
        if (Changes.IsCompleted)
        {
            _failed.Values.ToList().ForEach(static failed => failed.Retry());
        }
    }

    /// <summary>Calls the plugin without waiting for queued changes.</summary>
    /// <returns>The error message, or an empty string on success.</returns>
    internal async Task<string> CallAsync(string what, Func<T, CancellationToken, Task> call, TimeSpan timeout)
    {
        using var end = new CancellationTokenSource(timeout, time);
        using var guard = new CancellationGuard(e => logFailure(what, e.Message), end.Token);
        try
        {
            await pluginMailbox.RunAsync(() => call(plugin, guard.Token));
            _loggedReasons.Remove(what);
            return "";
        }
        catch (Exception e)
        {
            string reason =
                e is OperationCanceledException && end.IsCancellationRequested
                    ? $"no response within {timeout.TotalSeconds:0.###} s"
                    : e.Message.ReplaceLineEndings(" ");
            reason = reason.Length > 0 ? reason : e.GetType().Name;

            // Failed calls are retried for as long as an outage lasts, so log each reason once until the call succeeds.
            if (_loggedReasons.GetValueOrDefault(what) != reason)
            {
                _loggedReasons[what] = reason;
                logFailure(what, reason);
            }

            return reason;
        }
    }

    private async Task CallAfterAsync(Task before, string what, Func<T, CancellationToken, Task> call, TimeSpan timeout)
    {
        await before;
        if (await CallAsync(what, call, timeout) is { Length: > 0 } reason)
        {
            _failed[what] = (reason, () => Change(what, call, timeout));
        }
        else
        {
            _failed.Remove(what);
        }
    }
}
