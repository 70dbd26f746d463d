// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime;

/// <summary>
/// Copies messages logged by an in-process task, including any code it awaits or starts, to the task's log. Other messages are ignored, and
/// other providers are unaffected.
/// <para>Lines have the format <c>level: category[event id]: message</c>, followed by any exception. Errors go to standard error and
/// everything else to standard output.</para>
/// <para>Registered by <c>UseInProcessExecutor</c> and subject to the application's log filters. This type is thread-safe.</para>
/// </summary>
internal sealed class InProcessTaskLoggerProvider : ILoggerProvider
{
    private static readonly AsyncLocal<InProcessTaskContext?> Flow = new();

    /// <summary>Gets or sets the task running in the current async flow, if any.</summary>
    internal static InProcessTaskContext? Current
    {
        get => Flow.Value;
        set => Flow.Value = value;
    }

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => new TaskLogger(categoryName);

    /// <inheritdoc/>
    public void Dispose()
    {
        // There is nothing to dispose.
    }

    private sealed class TaskLogger(string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None && Current is not null;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            ArgumentNullException.ThrowIfNull(formatter);
            if (logLevel == LogLevel.None || Current is not { } task)
            {
                return;
            }

            string line = $"{GetLevelAbbreviation(logLevel)}: {category}[{eventId.Id}]: {formatter(state, exception)}";
            string text = exception is null ? line : $"{line}\n{exception}";
            if (logLevel >= LogLevel.Error)
            {
                task.WriteErrorLine(text);
            }
            else
            {
                task.WriteLine(text);
            }
        }

        // Matches the abbreviations used by the .NET console formatter.
        private static string GetLevelAbbreviation(LogLevel level) =>
            level switch
            {
                LogLevel.Trace => "trce",
                LogLevel.Debug => "dbug",
                LogLevel.Information => "info",
                LogLevel.Warning => "warn",
                LogLevel.Error => "fail",
                _ => "crit",
            };
    }
}
