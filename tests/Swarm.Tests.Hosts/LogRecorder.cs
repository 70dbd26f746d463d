// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Swarm.Tests.Hosts;

/// <summary>Keeps the log lines of the level Information and above. Thread-safe.</summary>
internal sealed class LogRecorder : ILoggerProvider, ILogger
{
    public ConcurrentQueue<string> Lines { get; } = new();

    /// <summary>Waits until a log line contains a text.</summary>
    public Task LineAsync(string words) =>
        Eventually.TrueAsync(
            () => Lines.Any(l => l.Contains(words, StringComparison.Ordinal)),
            () => string.Join('\n', Lines.TakeLast(60)),
            $"the log contains '{words}'"
        );

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Lines.Enqueue($"{logLevel}: {formatter(state, exception)}{(exception is null ? "" : " " + exception.Message)}");

    public void Dispose()
    {
        // A host disposes its log providers, but a test can start several hosts.
    }
}
