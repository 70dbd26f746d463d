// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Handler.Abstractions;
using Docker.DotNet.NativeHttp;
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Requests the details of each log line from the engine: the labels and variables that the log options of the container select. The client
/// library has no parameter for them.
/// </summary>
internal sealed class LogDetailsHandlerFactory : IDockerHandlerFactory<NativeHttpTransportOptions>
{
    public static LogDetailsHandlerFactory Instance { get; } = new();

    public ResolvedTransport CreateHandler(ResolvedClientOptions clientOptions, ILogger logger) =>
        AddDetails(DockerHandlerFactory.Instance.CreateHandler(clientOptions, logger));

    public ResolvedTransport CreateHandler(
        NativeHttpTransportOptions transportOptions, ResolvedClientOptions clientOptions, ILogger logger) =>
        AddDetails(DockerHandlerFactory.Instance.CreateHandler(transportOptions, clientOptions, logger));

    public Task<WriteClosableStream> HijackStreamAsync(HttpContent content) => DockerHandlerFactory.Instance.HijackStreamAsync(content);

    private static ResolvedTransport AddDetails(ResolvedTransport transport) =>
        transport with { Handler = new LogDetailsHandler { InnerHandler = transport.Handler } };

    private sealed class LogDetailsHandler : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.RequestUri is { Query.Length: > 0 } uri && uri.AbsolutePath.EndsWith("/logs", StringComparison.Ordinal))
            {
                request.RequestUri = new UriBuilder(uri) { Query = uri.Query + "&details=1" }.Uri;
            }

            return base.SendAsync(request, cancellationToken);
        }
    }
}
