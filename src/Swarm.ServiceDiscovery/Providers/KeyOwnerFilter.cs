// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Jobs;
using Swarm.Jobs.Internal;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Routes an <see cref="HttpClient"/> request to a key's owner, retrying while ownership is moving.</summary>
/// <remarks>
/// This is not an endpoint provider, because the resolver would keep a watcher for every key. If the owner may already have handled the
/// request, only GET and HEAD are retried. A machine that is off never answers, on a new or a pooled connection, and the application owns
/// the handler's timeouts. So a request that is waiting follows its key when the cluster moves it.
/// </remarks>
internal sealed class KeyOwnerFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter
{
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan OwnerCheckInterval = TimeSpan.FromMilliseconds(500);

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

        private static bool IsSafe(HttpRequestMessage request) => request.Method == HttpMethod.Get || request.Method == HttpMethod.Head;

        private static async Task<bool> IsDoneAsync(Task sending, TimeProvider time)
        {
            await sending.WaitAsync(OwnerCheckInterval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return sending.IsCompleted;
        }

        // A key without a known owner has not moved yet. Looking it up then calls the cluster, which must not delay the response.
        private static async Task<bool> HasMovedAsync(string claimId, Uri owner, IKeyOwnerResolver owners, CancellationToken stop)
        {
            using var limit = new CancellationTokenSource(OwnerCheckInterval, owners.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
            try
            {
                return await owners.ResolveAsync(claimId, either.Token) != owner;
            }
            catch (Exception e) when (e is SwarmException or OperationCanceledException)
            {
                return false;
            }
        }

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
            bool isSafe = IsSafe(request);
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
                    return await SendWhileOwnerAsync(request, claimId, owner, owners, cancellationToken);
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

        private async Task<HttpResponseMessage> SendWhileOwnerAsync(
            HttpRequestMessage request,
            string claimId,
            Uri owner,
            IKeyOwnerResolver owners,
            CancellationToken cancellationToken
        )
        {
            Uri? target = request.RequestUri;
            HttpContent? body = request.Content;
            bool isSafe = IsSafe(request);
            WithdrawableContent? content = isSafe || body is null ? null : new WithdrawableContent(body);
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            request.Content = content ?? body;
            Task<HttpResponseMessage> sending = SendOnceAsync(request, attempt.Token);
            long started = owners.Time.GetTimestamp();
            long lastOwned = started;
            Exception? reason = null;
            try
            {
                while (reason is null && !await IsDoneAsync(sending, owners.Time))
                {
                    // A redirect means that the owner has answered.
                    bool hasMoved =
                        ReferenceEquals(request.RequestUri, target) && await HasMovedAsync(claimId, owner, owners, attempt.Token);
                    lastOwned = hasMoved ? lastOwned : owners.Time.GetTimestamp();
                    bool isOverdue = owners.Time.GetElapsedTime(started) >= owners.FailoverTime;
                    if ((hasMoved && isSafe) || ((hasMoved || isOverdue) && content?.TryWithdraw() == true))
                    {
                        reason = new HttpRequestException(HttpRequestError.ConnectionError, $"{owner.Authority} does not respond");
                    }
                    else if (owners.Time.GetElapsedTime(lastOwned) >= owners.FailoverTime)
                    {
                        // A host that hands off its keys has had time to finish its requests.
                        reason = new HttpRequestException(null, new IOException($"{owner.Authority} does not respond"));
                    }
                }

                if (reason is not null)
                {
                    await attempt.CancelAsync();
                }

                return await sending;
            }
            catch (OperationCanceledException) when (reason is not null && !cancellationToken.IsCancellationRequested)
            {
                throw reason;
            }
            finally
            {
                request.Content = body;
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
