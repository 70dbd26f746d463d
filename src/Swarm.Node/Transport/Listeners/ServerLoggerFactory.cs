// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Creates the loggers of Kestrel, ASP.NET Core and gRPC. They write Information messages with the level Debug. Otherwise the log of the
/// application would contain several lines for each call between the nodes. Errors of the start also get this level, because the exception
/// of <see cref="RpcServer.StartAsync(CancellationToken)"/> explains them better.
/// </summary>
internal sealed class ServerLoggerFactory(ILoggerFactory inner) : ILoggerFactory
{
    private const string StartCategory = "Microsoft.Extensions.Hosting.Internal.Host";

    // If any level of this category is enabled, ASP.NET Core keeps an activity and a log scope for each call. Its errors are about the start.
    private const string CallCategory = "Microsoft.AspNetCore.Hosting.Diagnostics";

    /// <summary>Wraps a logger, so that the errors of calls that their callers have ended get the level Debug.</summary>
    public static ILogger HideCancellations(ILogger logger) => new ServerLogger(logger, highest: LogLevel.Debug);

    public ILogger CreateLogger(string categoryName) =>
        new ServerLogger(
            inner.CreateLogger(categoryName),
            categoryName is StartCategory or CallCategory ? LogLevel.Critical : LogLevel.Information
        );

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The inner factory belongs to the application.
    }

    /// <summary>Writes messages with the level Debug if their level is between Information and a highest level.</summary>
    private sealed class ServerLogger(ILogger inner, LogLevel highest) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(Lowered(logLevel));

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => inner.Log(IsCancellation(exception) ? LogLevel.Debug : Lowered(logLevel), eventId, state, exception, formatter);

        // The caller has ended its call or its connection. It receives the error itself. Kestrel has no type for the reset of one call.
        private static bool IsCancellation(Exception? error) =>
            error
                is OperationCanceledException
                    or ConnectionResetException
                    or IOException { InnerException: OperationCanceledException }
                    or IOException { Message: "The client reset the request stream." };

        private LogLevel Lowered(LogLevel level) => level >= LogLevel.Information && level <= highest ? LogLevel.Debug : level;
    }
}
