// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Limits repeats of the same line in the log of a node. Some problems last for days, for example a machine that connects again and again,
/// but belongs to another cluster. Also removes control characters from each line. Thread-safe.
/// </summary>
/// <param name="inner">Creates the loggers of the application.</param>
internal sealed class LimitedLoggerFactory(ILoggerFactory inner, TimeProvider time) : ILoggerFactory
{
    private readonly LineLimit _lines = new(time);

    public bool IsDeferred => inner is DeferredLoggerFactory;

    public ILogger CreateLogger(string categoryName) => new LimitedLogger(inner.CreateLogger(categoryName), _lines);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The inner factory belongs to the application.
    }

    private sealed class LimitedLogger(ILogger inner, LineLimit lines) : ILogger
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
            // Many lines contain the errors, names and certificates of other machines.
            string Format(TState values, Exception? error) => ForeignText.Clean(formatter(values, error));

            if (logLevel < LogLevel.Information || !inner.IsEnabled(logLevel))
            {
                inner.Log(logLevel, eventId, state, exception, Format);
                return;
            }

            // An unauthenticated caller chooses its certificate's subject, and could vary it to flood the log.
            LineUse use = lines.Use(
                eventId.Name is nameof(RpcLog.CertificateRejected) ? eventId.Name : $"{eventId.Id} {formatter(state, exception)}"
            );
            if (use != LineUse.Hidden)
            {
                inner.Log(logLevel, eventId, state, exception, Format);
            }

            if (use == LineUse.LastOfMany)
            {
                HostingLog.LineRepeats(inner, LineLimit.Interval.TotalMinutes);
            }
        }
    }
}

/// <summary>The use of a line of the log.</summary>
internal enum LineUse
{
    Written,

    /// <summary>The line is written. If it repeats, the next ones are hidden for some time.</summary>
    LastOfMany,

    /// <summary>The line is not written, because the same line was written often.</summary>
    Hidden,
}

/// <summary>Decides which lines of a log are written: the same line ten times, and after that once in ten minutes. Thread-safe.</summary>
internal sealed class LineLimit(TimeProvider time)
{
    /// <summary>The number of equal lines that can follow each other without a limit.</summary>
    public const int Burst = 10;

    /// <summary>The time after which one more equal line is written.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    private const int MaxLines = 1000;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Budget> _lines = new(StringComparer.Ordinal);

    /// <summary>Counts a line.</summary>
    /// <returns>Whether the line is written.</returns>
    public LineUse Use(string line)
    {
        long now = time.GetTimestamp();
        lock (_gate)
        {
            if (_lines.Count >= MaxLines && !_lines.ContainsKey(line))
            {
                // A program can write different lines forever. Then the lines that repeat appear again sooner.
                _lines.Clear();
            }

            ref Budget budget = ref CollectionsMarshal.GetValueRefOrAddDefault(_lines, line, out bool exists)!;
            double left = exists ? Math.Min(Burst, budget.Left + (time.GetElapsedTime(budget.Counted, now) / Interval)) : Burst;
            bool isWritten = left >= 1;
            budget = new Budget(isWritten ? left - 1 : left, now);
            if (!isWritten)
            {
                return LineUse.Hidden;
            }

            return budget.Left < 1 ? LineUse.LastOfMany : LineUse.Written;
        }
    }

    private readonly record struct Budget(double Left, long Counted);
}
