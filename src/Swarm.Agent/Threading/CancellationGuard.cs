// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Threading;

/// <summary>
/// Provides a token for an executor's code. An exception from one of its cancellation callbacks would otherwise surface in whatever cancels
/// the token, which stops the node or, on a timer thread, the process.
/// </summary>
internal sealed partial class CancellationGuard : IDisposable
{
    private readonly CancellationTokenRegistration _registration;

    public CancellationGuard(Action<Exception> onError, CancellationToken outer)
    {
        // Never disposed: it has no timer, and the cancellation may race with Dispose.
        var inner = new CancellationTokenSource();
        Token = inner.Token;
        _registration = outer.Register(() => Cancel(inner, onError));
    }

    public CancellationToken Token { get; }

    /// <summary>Cancels a source whose token an executor holds.</summary>
    public static void Cancel(CancellationTokenSource source, Action<Exception> onError)
    {
        try
        {
            source.Cancel();
        }
        catch (AggregateException e)
        {
            onError(e.GetBaseException());
        }
    }

    public void Dispose() => _registration.Unregister();

    [LoggerMessage(
        EventId = 125,
        EventName = "CancellationCallbackThrew",
        Level = LogLevel.Error,
        Message = "A cancellation callback registered by executor {Executor} threw an exception"
    )]
    public static partial void LogCallbackThrew(ILogger logger, string executor, Exception error);
}
