// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tls;

/// <summary>
/// An HTTP handler that replaces its connections when this node's certificate is renewed or the server's expires. Servers authorize each
/// call against the connection's certificate, so a long-lived connection would eventually fail. Old connections close after their last
/// request. Thread-safe.
/// </summary>
/// <param name="dialer">Creates the dialer for new connections.</param>
/// <param name="trust">Provides the current certificate.</param>
/// <param name="time">The clock used to check certificate expiration.</param>
internal sealed class RenewingHandler(Func<TlsDialer> dialer, RpcTrust trust, TimeProvider time) : HttpMessageHandler
{
    private readonly Lock _gate = new();
    private Pool? _pool;
    private int _generation;
    private bool _disposed;

    /// <summary>Gets the number of times the connection pool has been replaced.</summary>
    public int Generation
    {
        get
        {
            lock (_gate)
            {
                if (!_disposed)
                {
                    GetCurrentPool();
                }

                return _generation;
            }
        }
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        Pool pool;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, typeof(IRpcConnection));
            pool = GetCurrentPool();
            pool.PendingRequests++;
        }

        try
        {
            CallTracing.Propagate(request);
            return await pool.Invoker.SendAsync(request, cancellationToken);
        }
        catch (HttpRequestException e) when (pool.Dialer.Rejection is { } rejection && !HasSwarmException(e))
        {
            // Reads, writes and connection setup race, so the HTTP handler's exception does not always include the rejection reason. Use
            // the one that the stream recorded.
            throw new HttpRequestException(e.HttpRequestError, rejection.Message, rejection);
        }
        finally
        {
            lock (_gate)
            {
                pool.PendingRequests--;
                CloseIfDone(pool);
            }
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            lock (_gate)
            {
                _disposed = true;
                _pool?.Invoker.Dispose();
                _pool = null;
            }
        }

        base.Dispose(disposing);
    }

    private static bool HasSwarmException(Exception? e) =>
        e is SwarmException || (e?.InnerException is { } cause && HasSwarmException(cause));

    // The caller must hold the lock.
    private Pool GetCurrentPool()
    {
        IPeerCredentials? own = trust.Current;
        if (_pool is { } known)
        {
            if (ReferenceEquals(known.Credentials, own) && time.GetUtcNow() < known.Dialer.TrustedUntil)
            {
                return known;
            }

            _pool = null;
            _generation++;
            CloseIfDone(known);
        }

        var newPool = new Pool(dialer(), own);
        _pool = newPool;
        return newPool;
    }

    // The caller must hold the lock. Disposing the invoker does not abort requests whose response has started.
    private void CloseIfDone(Pool pool)
    {
        if (pool != _pool && pool.PendingRequests == 0)
        {
            pool.Invoker.Dispose();
        }
    }

    private sealed class Pool
    {
        public Pool(TlsDialer dialer, IPeerCredentials? own)
        {
            Dialer = dialer;
            Credentials = own;
            Invoker = new HttpMessageInvoker(
                new SendOnceHandler(
                    new SocketsHttpHandler
                    {
                        ConnectCallback = (_, cancellationToken) => dialer.DialAsync(cancellationToken),

                        // The dialer has its own timeout, with a better error message.
                        ConnectTimeout = Timeout.InfiniteTimeSpan,
                        ActivityHeadersPropagator = null,
                        UseProxy = false,
                        UseCookies = false,
                        AllowAutoRedirect = false,
                        EnableMultipleHttp2Connections = true,
                        PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
                    }
                )
            );
        }

        public TlsDialer Dialer { get; }

        /// <summary>Gets the credentials that were current when the pool was created. Its connections use these or newer ones.</summary>
        public IPeerCredentials? Credentials { get; }

        public HttpMessageInvoker Invoker { get; }

        /// <summary>Gets or sets the number of requests whose response has not started.</summary>
        public int PendingRequests { get; set; }
    }
}
