// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Rpc.Server;

/// <summary>
/// Creates the loggers of Kestrel, ASP.NET Core and gRPC. They write Information messages with the level Debug. Otherwise the log of the
/// host program would contain several lines for each call between the nodes. Errors of the start also get this level, because the exception
/// of <see cref="RpcServer.StartAsync(CancellationToken)"/> explains them better.
/// </summary>
internal sealed class ServerLoggerFactory(ILoggerFactory inner) : ILoggerFactory
{
    private const string StartCategory = "Microsoft.Extensions.Hosting.Internal.Host";

    public ILogger CreateLogger(string categoryName) =>
        new ServerLogger(inner.CreateLogger(categoryName), categoryName == StartCategory ? LogLevel.Critical : LogLevel.Information);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The inner factory belongs to the host program.
    }

    /// <summary>Writes messages with the level Debug if their level is between Information and a highest level.</summary>
    private sealed class ServerLogger(ILogger inner, LogLevel highest) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(Lowered(logLevel));

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            inner.Log(Lowered(logLevel), eventId, state, exception, formatter);

        private LogLevel Lowered(LogLevel level) => level >= LogLevel.Information && level <= highest ? LogLevel.Debug : level;
    }
}
