// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tls;

/// <summary>
/// Sends each request over a connection with this node's newest certificate, to a server whose certificate has not expired. Servers
/// authorize every call with the certificate of its connection. So a connection that is never replaced would fail one day. Old connections
/// close after their last request. Thread-safe.
/// </summary>
/// <param name="dialer">Creates the dialer for new connections.</param>
/// <param name="trust">Contains the newest certificate.</param>
/// <param name="time">The clock for the expiry of certificates.</param>
internal sealed class RenewingHandler(Func<TlsDialer> dialer, RpcTrust trust, TimeProvider time) : HttpMessageHandler
{
    private readonly Lock _gate = new();
    private Pool? _pool;
    private int _generation;
    private bool _disposed;

    /// <summary>Gets how often old connections were replaced with new ones.</summary>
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
        catch (HttpRequestException e) when (pool.Dialer.Rejection is { } rejection && !IsExplained(e))
        {
            // The stream knows the reason for the rejection. Reading, writing and connection setup run concurrently. Depending on which of
            // them fails first, the HTTP handler includes this reason or not.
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

    private static bool IsExplained(Exception? e) => e is SwarmException || (e?.InnerException is { } cause && IsExplained(cause));

    // Call this with the lock.
    private Pool GetCurrentPool()
    {
        IPeerCredentials? own = trust.Current;
        if (_pool is { } known)
        {
            if (ReferenceEquals(known.Own, own) && time.GetUtcNow() < known.Dialer.TrustedUntil)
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

    // Call this with the lock. Disposing the invoker does not end requests whose response has started.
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
            Own = own;
            Invoker = new HttpMessageInvoker(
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
            );
        }

        public TlsDialer Dialer { get; }

        /// <summary>
        /// Gets the newest credentials at the time when the pool was created. Its connections use these or newer credentials.
        /// </summary>
        public IPeerCredentials? Own { get; }

        public HttpMessageInvoker Invoker { get; }

        /// <summary>Gets or sets the number of requests whose response has not started.</summary>
        public int PendingRequests { get; set; }
    }
}
