// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Tests.Agents;

/// <summary>Records the event name and message of everything an agent logs.</summary>
internal sealed class RecordedLog : ILogger
{
    internal List<string?> Events { get; } = [];

    internal List<string> Lines { get; } = [];

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        Events.Add(eventId.Name);
        Lines.Add(formatter(state, exception));
    }
}
