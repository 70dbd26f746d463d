// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Overload.Host;

/// <summary>
/// Writes the log to the event file. With <see cref="Knobs.LogMilliseconds"/>, it acts as a slow, synchronous sink behind a single lock.
/// </summary>
internal sealed class EventLoggerProvider(Recorder recorder, KnobFile knobs) : ILoggerProvider
{
    private readonly Lock _sink = new();

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    public void Dispose() { }

    private void Write(string category, LogLevel level, EventId id, string message)
    {
        // The handlers' log entries would only clutter the file.
        if (!category.StartsWith("Swarm.Overload.", StringComparison.Ordinal))
        {
            recorder.Write(EventKind.Log, category, id.Id, text: $"{level}: {message}");
        }

        if (knobs.Current.LogMilliseconds > 0)
        {
            lock (_sink)
            {
                Blocker.Sleep(knobs.Current.LogMilliseconds);
            }
        }
    }

    private sealed class Logger(EventLoggerProvider provider, string category) : ILogger
    {
        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => provider.Write(category, logLevel, eventId, $"{formatter(state, exception)} {exception?.Message}");
    }
}
