// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Swarm.Gateway.Tests.Support;

/// <summary>Records the warnings of this package and of YARP, and the access log. Thread-safe.</summary>
internal sealed class RecordedLog : ILoggerProvider
{
    private readonly ConcurrentQueue<string> _warnings = new();
    private readonly ConcurrentQueue<string> _requests = new();
    private readonly ConcurrentQueue<string> _proxyWarnings = new();

    public string[] ProxyWarnings => [.. _proxyWarnings];

    public string[] Warnings => [.. _warnings];

    public string[] Requests => [.. _requests];

    public ILogger CreateLogger(string categoryName) =>
        categoryName.Split('.') switch
        {
            ["Swarm", "Gateway", "Access"] => new Logger(_requests, LogLevel.Information),
            ["Swarm", ..] => new Logger(_warnings, LogLevel.Warning),
            ["Yarp", ..] => new Logger(_proxyWarnings, LogLevel.Warning),
            _ => NullLogger.Instance,
        };

    public void Dispose()
    {
        // There is nothing to release.
    }

    private sealed class Logger(ConcurrentQueue<string> lines, LogLevel lowest) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= lowest;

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
                lines.Enqueue(formatter(state, exception));
            }
        }
    }
}
