// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Swarm.Gateway.Serving;

/// <summary>
/// Strips the stack traces from YARP's failed-request logs, because any client can trigger them and each is several kilobytes long. This
/// class is thread-safe.
/// </summary>
internal sealed class ProxyLoggerFactory(ILoggerFactory inner) : ILoggerFactory
{
    private const string ForwarderCategory = "Yarp.ReverseProxy.Forwarder.HttpForwarder";

    public ILogger CreateLogger(string categoryName) =>
        categoryName == ForwarderCategory ? new ForwarderLogger(inner.CreateLogger(categoryName)) : inner.CreateLogger(categoryName);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The inner factory belongs to the application.
    }

    private sealed class ForwarderLogger(ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (exception is null || IsBadRequest(exception))
            {
                inner.Log(exception is null ? logLevel : LogLevel.Debug, eventId, state, exception, formatter);
                return;
            }

            string reason = exception.GetBaseException().Message;
            inner.Log(logLevel, eventId, state, null, (values, _) => $"{formatter(values, null)} {reason}");
        }

        private static bool IsBadRequest(Exception? error) =>
            error switch
            {
                null => false,
                BadHttpRequestException => true,
                AggregateException several => several.InnerExceptions.Any(IsBadRequest),
                _ => IsBadRequest(error.InnerException),
            };
    }
}
