// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Agent.Nodes;

/// <summary>
/// Calls an executor or the networks of the node. Their code runs in another mailbox, because it can block. If it throws, the error is logged
/// and the agent continues. Use it only in the agent's mailbox.
/// </summary>
/// <param name="plugin">The executor or the networks.</param>
/// <param name="pluginMailbox">Runs the code of the plugin.</param>
/// <param name="time">The clock of the agent.</param>
/// <param name="logFailure">Receives what the call should have done, and the reason why it failed.</param>
internal sealed class PluginCalls<T>(T plugin, Mailbox pluginMailbox, TimeProvider time, Action<string, string> logFailure)
{
    /// <summary>Completes when the plugin has processed all changes so far.</summary>
    internal Task Changes { get; private set; } = Task.CompletedTask;

    /// <summary>Sends a change after all earlier changes.</summary>
    internal void Change(string what, Func<T, CancellationToken, Task> call, TimeSpan timeout) =>
        Changes = CallAfterAsync(Changes, what, call, timeout);

    /// <summary>Calls the plugin now.</summary>
    /// <returns>The error text, or an empty string for success.</returns>
    internal async Task<string> CallAsync(string what, Func<T, CancellationToken, Task> call, TimeSpan timeout)
    {
        using var end = new CancellationTokenSource(timeout, time);
        try
        {
            await pluginMailbox.RunAsync(() => call(plugin, end.Token));
            return "";
        }
        catch (Exception e)
        {
            string reason =
                e is OperationCanceledException && end.IsCancellationRequested
                    ? $"no response within {timeout.TotalSeconds:0.###} s"
                    : e.Message.ReplaceLineEndings(" ");
            logFailure(what, reason);
            return reason;
        }
    }

    private async Task CallAfterAsync(Task before, string what, Func<T, CancellationToken, Task> call, TimeSpan timeout)
    {
        await before;
        await CallAsync(what, call, timeout);
    }
}
