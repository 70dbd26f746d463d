// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Creates loggers for Kestrel, ASP.NET Core and gRPC that downgrade Information messages to Debug, so that node-to-node calls don't flood
/// the application's log. Startup errors are also downgraded, because the exception from
/// <see cref="RpcServer.StartAsync(CancellationToken)"/> explains them better.
/// </summary>
internal sealed class ServerLoggerFactory(ILoggerFactory inner) : ILoggerFactory
{
    private const string StartCategory = "Microsoft.Extensions.Hosting.Internal.Host";

    // If this category is enabled at any level, ASP.NET Core creates an activity and a log scope per call. The only errors it logs are
    // startup errors.
    private const string CallCategory = "Microsoft.AspNetCore.Hosting.Diagnostics";

    /// <summary>Wraps a logger so that errors caused by client cancellation are logged at Debug level.</summary>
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

    /// <summary>Downgrades messages with levels from Information through <c>highest</c> to Debug.</summary>
    private sealed class ServerLogger(ILogger inner, LogLevel highest) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(DowngradeLevel(logLevel));

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => inner.Log(IsCancellation(exception) ? LogLevel.Debug : DowngradeLevel(logLevel), eventId, state, exception, formatter);

        // The caller canceled or disconnected, and sees the error on its side. Kestrel has no exception type for a stream reset, so match
        // the message.
        private static bool IsCancellation(Exception? error) =>
            error
                is OperationCanceledException
                    or ConnectionResetException
                    or IOException { InnerException: OperationCanceledException }
                    or IOException { Message: "The client reset the request stream." };

        private LogLevel DowngradeLevel(LogLevel level) => level >= LogLevel.Information && level <= highest ? LogLevel.Debug : level;
    }
}
