// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Rate-limits duplicate log messages and strips control characters. Some problems persist for days, such as a machine from another cluster
/// that keeps reconnecting. Thread-safe.
/// </summary>
/// <param name="inner">The application's logger factory.</param>
internal sealed class RateLimitedLoggerFactory(ILoggerFactory inner, TimeProvider time) : ILoggerFactory
{
    private readonly LogRateLimiter _lines = new(time);

    public bool IsDeferred => inner is DeferredLoggerFactory;

    public ILogger CreateLogger(string categoryName) => new RateLimitedLogger(inner.CreateLogger(categoryName), _lines);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The inner factory belongs to the application.
    }

    private sealed class RateLimitedLogger(ILogger inner, LogRateLimiter lines) : ILogger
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
            // Sanitize messages, since many include errors, names or certificates from other machines.
            string Format(TState values, Exception? error) => UntrustedText.Sanitize(formatter(values, error));

            if (logLevel < LogLevel.Information || !inner.IsEnabled(logLevel))
            {
                inner.Log(logLevel, eventId, state, exception, Format);
                return;
            }

            // An unauthenticated caller chooses its certificate's subject, and could vary it to flood the log.
            LogDecision use = lines.Record(
                eventId.Name is nameof(RpcServerLog.CertificateRejected) ? eventId.Name : $"{eventId.Id} {formatter(state, exception)}"
            );
            if (use != LogDecision.Suppress)
            {
                inner.Log(logLevel, eventId, state, exception, Format);
            }

            if (use == LogDecision.WriteThenSuppress)
            {
                HostingLog.DuplicatesSuppressed(inner, LogRateLimiter.Interval.TotalMinutes);
            }
        }
    }
}

/// <summary>The rate limiter's decision for a log message.</summary>
internal enum LogDecision
{
    Write,

    /// <summary>The message is written, but further duplicates will be suppressed for a while.</summary>
    WriteThenSuppress,

    /// <summary>The message is suppressed because it has been logged too often.</summary>
    Suppress,
}

/// <summary>A per-message token bucket that allows ten identical log messages, then one every ten minutes. Thread-safe.</summary>
internal sealed class LogRateLimiter(TimeProvider time)
{
    /// <summary>The number of identical messages allowed before throttling starts.</summary>
    public const int Burst = 10;

    /// <summary>The interval between identical messages while throttled.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    private const int MaxLines = 1000;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Budget> _lines = new(StringComparer.Ordinal);

    /// <summary>Records an occurrence of a message.</summary>
    /// <returns>Whether to write the message.</returns>
    public LogDecision Record(string line)
    {
        long now = time.GetTimestamp();
        lock (_gate)
        {
            if (_lines.Count >= MaxLines && !_lines.ContainsKey(line))
            {
                // Bound memory use, at the cost of letting suppressed messages reappear early.
                _lines.Clear();
            }

            ref Budget budget = ref CollectionsMarshal.GetValueRefOrAddDefault(_lines, line, out bool exists)!;
            double left = exists ? Math.Min(Burst, budget.Left + (time.GetElapsedTime(budget.Counted, now) / Interval)) : Burst;
            bool isWritten = left >= 1;
            budget = new Budget(isWritten ? left - 1 : left, now);
            if (!isWritten)
            {
                return LogDecision.Suppress;
            }

            return budget.Left < 1 ? LogDecision.WriteThenSuppress : LogDecision.Write;
        }
    }

    private readonly record struct Budget(double Left, long Counted);
}
