// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Jobs;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Routes an <see cref="HttpClient"/> request to a key's owner, retrying while ownership is moving.</summary>
/// <remarks>
/// This is not an endpoint provider, because the resolver would keep a watcher for every key. If the owner may already have handled the
/// request, only GET and HEAD are retried.
/// </remarks>
internal sealed class KeyOwnerFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter
{
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(250);

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) =>
        builder =>
        {
            next(builder);

            // Add the handler last, so that it sees redirects and resolves the owner again each time a resilience handler retries.
            builder.AdditionalHandlers.Add(new Handler(services));
        };

    private sealed class Handler(IServiceProvider services) : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            request.RequestUri is { Host: KeyAddress.Host } address && services.GetService<IKeyOwnerResolver>() is { } owners
                ? SendUntilHandledAsync(request, address, owners, cancellationToken)
                : base.SendAsync(request, cancellationToken);

        // The last two cases come from SocketsHttpHandler: a connection reset immediately after connecting, and ConnectTimeout.
        private static bool IsUnhandled(Exception error) =>
            error
                is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
                    or HttpRequestException { StatusCode: HttpStatusCode.MisdirectedRequest }
                    or SocketException { SocketErrorCode: SocketError.NotConnected }
                    or OperationCanceledException { InnerException: TimeoutException };

        private static bool IsBrokenConnection(Exception error) => error is HttpRequestException { InnerException: IOException };

        private async Task<HttpResponseMessage> SendUntilHandledAsync(
            HttpRequestMessage request,
            Uri address,
            IKeyOwnerResolver owners,
            CancellationToken cancellationToken
        )
        {
            string claimId = KeyAddress.ReadClaimId(address.UserInfo);
            request.Headers.Remove(KeyAddress.Header);
            request.Headers.Add(KeyAddress.Header, address.UserInfo);
            SendOnceHandler.PreventResend(request);
            bool isSafe = request.Method == HttpMethod.Get || request.Method == HttpMethod.Head;
            long started = owners.Time.GetTimestamp();
            for (TimeSpan delay = FirstDelay; ; delay = ExponentialBackoff.GetNext(delay, MaxDelay))
            {
                Uri target = address;
                bool isResolved = false;
                try
                {
                    Uri owner = await owners.ResolveAsync(claimId, cancellationToken);
                    target = new Uri(owner.GetLeftPart(UriPartial.Authority) + address.PathAndQuery);
                    request.RequestUri = target;
                    isResolved = true;
                    return await SendOnceAsync(request, cancellationToken);
                }
                catch (Exception) when (!ReferenceEquals(request.RequestUri, target))
                {
                    // Do not retry: a redirect means that the owner already handled the request.
                    throw;
                }
                catch (SwarmException e) when (!isResolved && e.Code == SwarmErrorCode.NotFound)
                {
                    throw new HttpRequestException(HttpRequestError.NameResolutionError, $"{claimId}: {e.Message}", e);
                }
                catch (Exception e) when ((!isResolved && e is SwarmException) || IsUnhandled(e) || (IsBrokenConnection(e) && isSafe))
                {
                    if (owners.Time.GetElapsedTime(started) >= owners.FailoverTime)
                    {
                        throw new HttpRequestException(
                            HttpRequestError.ConnectionError,
                            $"cannot reach the owner of {claimId}: {e.Message}",
                            e
                        );
                    }
                }
                catch (HttpRequestException e) when (IsBrokenConnection(e))
                {
                    string message =
                        $"the connection to the owner of {claimId} was lost. "
                        + "The owner may have handled the request, so retry only if it is idempotent";
                    throw new HttpRequestException(e.HttpRequestError, message, e);
                }
                finally
                {
                    request.RequestUri = address;
                }

                await Task.Delay(delay, owners.Time, cancellationToken);
            }
        }

        private async Task<HttpResponseMessage> SendOnceAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
            if (response.StatusCode != HttpStatusCode.MisdirectedRequest)
            {
                return response;
            }

            response.Dispose();
            throw new HttpRequestException(
                $"the key is not running at {request.RequestUri?.Authority}: it is starting or stopping, or its work has returned",
                null,
                HttpStatusCode.MisdirectedRequest
            );
        }
    }
}
