// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Swarm.Yarp.Tests.Support;

/// <summary>Records the warnings of this package. Thread-safe.</summary>
internal sealed class RecordedLog : ILoggerProvider
{
    private readonly ConcurrentQueue<string> _warnings = new();

    public string[] Warnings => [.. _warnings];

    public ILogger CreateLogger(string categoryName) => new Logger(_warnings, categoryName.StartsWith("Swarm.", StringComparison.Ordinal));

    public void Dispose()
    {
        // There is nothing to release.
    }

    private sealed class Logger(ConcurrentQueue<string> warnings, bool isOurs) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => isOurs && logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (IsEnabled(logLevel))
            {
                warnings.Enqueue(formatter(state, exception));
            }
        }
    }
}
