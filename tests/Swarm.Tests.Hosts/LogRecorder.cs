// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Swarm.Tests.Hosts;

/// <summary>Records log messages at Information level and above. This type is thread-safe.</summary>
internal sealed class LogRecorder : ILoggerProvider, ILogger
{
    public ConcurrentQueue<string> Lines { get; } = new();

    /// <summary>Waits for a log line that contains the specified text.</summary>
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
        // Each host disposes its logger providers, but a test may share this one across several hosts.
    }
}
