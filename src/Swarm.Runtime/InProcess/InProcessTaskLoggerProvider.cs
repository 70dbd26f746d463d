// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime;

/// <summary>
/// Copies log messages of in-process tasks to the log of the task. This includes all messages from code that the work awaits or starts.
/// Other messages are ignored. Other logger providers are not affected.
/// <para>A line has the format <c>level: category[event id]: message</c>. An exception follows on the next lines. Errors go to the error
/// output of the task, all other messages to its standard output.</para>
/// <para><c>UseInProcessExecutor</c> registers this provider. The logging rules of the program select levels and categories.
/// Thread-safe.</para>
/// </summary>
internal sealed class InProcessTaskLoggerProvider : ILoggerProvider
{
    private static readonly AsyncLocal<InProcessTaskContext?> Flow = new();

    /// <summary>The task whose work runs in the current async flow. Null outside of a task.</summary>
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

            string line = $"{Word(logLevel)}: {category}[{eventId.Id}]: {formatter(state, exception)}";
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

        // The same abbreviations as the console formatter of .NET.
        private static string Word(LogLevel level) =>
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
