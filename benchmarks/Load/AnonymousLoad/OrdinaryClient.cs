// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;

namespace Load.AnonymousLoad;

/// <summary>A well-behaved client that requests the root certificate, as every node does before it joins.</summary>
internal static class OrdinaryClient
{
    public static async Task RunAsync(IPEndPoint server, Counts counts, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            // Each node has its own connection.
            using var http = new HttpClient(
                new SocketsHttpHandler
                {
                    SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = static (_, _, _, _) => true },
                }
            );
            using var request = new HttpRequestMessage(HttpMethod.Post, $"https://{server}/docker.swarmkit.v1.CA/GetRootCACertificate")
            {
                Version = HttpVersion.Version20,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Content = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new MediaTypeHeaderValue("application/grpc") } },
            };
            request.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
            try
            {
                using HttpResponseMessage response = await http.SendAsync(request, end);
                response.EnsureSuccessStatusCode();
                Interlocked.Increment(ref counts.Connections);
                Interlocked.Increment(ref counts.Requests);
            }
            catch (OperationCanceledException)
            {
                // The run is over.
            }
        }
    }
}
