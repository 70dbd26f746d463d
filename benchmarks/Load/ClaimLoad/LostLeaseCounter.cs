// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Load.ClaimLoad;

/// <summary>Counts and prints the warnings that a host logs when it loses its lease. Thread-safe.</summary>
internal sealed class LostLeaseCounter : ILoggerProvider, ILogger
{
    private const int LeaseLostEvent = 42;

    private int _count;

    public int Count => _count;

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        if (eventId is { Id: LeaseLostEvent, Name: "LeaseLost" })
        {
            Interlocked.Increment(ref _count);
            Console.Error.WriteLine($"process {Environment.ProcessId} is {formatter(state, exception)}");
        }
    }

    public void Dispose() { }
}
