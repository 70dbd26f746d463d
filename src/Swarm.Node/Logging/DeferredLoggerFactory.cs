// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Moves logging from the node's dedicated threads to a background thread, because the application's log sinks may block. Thread-safe.
/// </summary>
/// <param name="inner">The application's logger factory.</param>
internal sealed partial class DeferredLoggerFactory(ILoggerFactory inner) : ILoggerFactory
{
    public const int MaxWaitingLines = 10_000;

    private static readonly TimeSpan MaxFlushTime = TimeSpan.FromSeconds(2);

    private readonly BlockingWorkQueue _lines = new("swarm-log", maxThreads: 1, MaxWaitingLines);
    private int _waiting;
    private int _dropped;

    /// <summary>Wraps a factory unless it already defers logging.</summary>
    public static ILoggerFactory Wrap(ILoggerFactory? loggers) =>
        loggers switch
        {
            null => NullLoggerFactory.Instance,
            NullLoggerFactory or DeferredLoggerFactory or RateLimitedLoggerFactory { IsDeferred: true } => loggers,
            _ => new DeferredLoggerFactory(loggers),
        };

    public ILogger CreateLogger(string categoryName) => new DeferredLogger(inner.CreateLogger(categoryName), this);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    /// <summary>Waits briefly for queued messages to be written. Does not dispose the inner factory, which the application owns.</summary>
    public void Dispose() => SpinWait.SpinUntil(() => Volatile.Read(ref _waiting) == 0, MaxFlushTime);

    [LoggerMessage(
        EventId = 75,
        Level = LogLevel.Warning,
        Message = "{Count} log lines were dropped because a log sink is blocking or failing"
    )]
    private static partial void LinesDropped(ILogger logger, int count);

    private void Post(ILogger logger, Action write)
    {
        Interlocked.Increment(ref _waiting);
        if (!_lines.TryPost(Write))
        {
            Interlocked.Decrement(ref _waiting);
            Interlocked.Increment(ref _dropped);
        }

        void Write()
        {
            try
            {
                write();
                if (Volatile.Read(ref _waiting) == 1 && Interlocked.Exchange(ref _dropped, 0) is > 0 and var dropped)
                {
                    LinesDropped(logger, dropped);
                }
            }
            catch (Exception)
            {
                Interlocked.Increment(ref _dropped);
            }
            finally
            {
                Interlocked.Decrement(ref _waiting);
            }
        }
    }

    private sealed class DeferredLogger(ILogger inner, DeferredLoggerFactory factory) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (DedicatedThread.IsCurrent)
            {
                factory.Post(inner, () => inner.Log(logLevel, eventId, state, exception, formatter));
            }
            else
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
