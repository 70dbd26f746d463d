// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// Applies <see cref="EngineTimeouts"/> to every request to a Docker Engine. A timeout closes the connection, and surfaces as an
/// <see cref="HttpRequestException"/> or <see cref="IOException"/> caused by a <see cref="TimeoutException"/>. Thread-safe.
/// </summary>
internal sealed class EngineTimeoutHandler(HttpMessageHandler inner, TimeProvider time) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var timeouts = EngineTimeouts.For(request.Method, request.RequestUri!, time.GetUtcNow());
        using var limit = new CancellationTokenSource(timeouts.Response, time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        if (request.Content is { } upload && upload.Headers.ContentLength != 0)
        {
            request.Content = new TimedContent(upload, limit, timeouts.Response, time);
        }

        HttpResponseMessage response;
        try
        {
            response = await base.SendAsync(request, both.Token);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            // The only other timeout is the one for connecting.
            throw limit.IsCancellationRequested
                ? new HttpRequestException("The engine did not respond.", CreateTimeout(timeouts.Response))
                : new HttpRequestException(HttpRequestError.ConnectionError, e.Message, e);
        }

        bool isError = response.StatusCode >= HttpStatusCode.BadRequest;
        TimeSpan read = isError ? EngineTimeouts.Short : timeouts.Read;
        if (read != Timeout.InfiniteTimeSpan && response.StatusCode != HttpStatusCode.SwitchingProtocols)
        {
            HttpContent body = response.Content;
            response.Content = new StreamContent(new TimedStream(await body.ReadAsStreamAsync(CancellationToken.None), read, time));
            CopyHeaders(body, response.Content);
        }

        return response;
    }

    private static TimeoutException CreateTimeout(TimeSpan timeout) =>
        new(string.Create(CultureInfo.InvariantCulture, $"it was silent for {timeout.TotalSeconds:0} s"));

    private static void CopyHeaders(HttpContent from, HttpContent to)
    {
        foreach ((string name, HeaderStringValues values) in from.Headers.NonValidated)
        {
            to.Headers.TryAddWithoutValidation(name, values);
        }
    }

    // Suspends the response timeout during an upload, which can take any time, and limits each write instead.
    private sealed class TimedContent : HttpContent
    {
        private readonly HttpContent _body;
        private readonly CancellationTokenSource _response;
        private readonly TimeSpan _timeout;
        private readonly TimeProvider _time;

        public TimedContent(HttpContent body, CancellationTokenSource response, TimeSpan timeout, TimeProvider time)
        {
            _body = body;
            _response = response;
            _timeout = timeout;
            _time = time;
            CopyHeaders(body, this);
        }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            _response.CancelAfter(Timeout.InfiniteTimeSpan);
            await _body.CopyToAsync(new TimedStream(stream, _timeout, _time), context, cancellationToken);
            _response.CancelAfter(_timeout);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = _body.Headers.ContentLength ?? 0;
            return _body.Headers.ContentLength is not null;
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                _body.Dispose();
            }

            base.Dispose(disposing);
        }
    }

    // Synchronous calls could not be timed out, so they are not supported.
    private sealed class TimedStream(Stream connection, TimeSpan timeout, TimeProvider time) : Stream
    {
        public override bool CanRead => connection.CanRead;

        public override bool CanWrite => connection.CanWrite;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            int count = 0;
            await LimitAsync(async stop => count = await connection.ReadAsync(buffer, stop), cancellationToken);
            return count;
        }

        public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(LimitAsync(stop => connection.WriteAsync(buffer, stop).AsTask(), cancellationToken));

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override Task FlushAsync(CancellationToken cancellationToken) => LimitAsync(connection.FlushAsync, cancellationToken);

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Flush() => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                connection.Dispose();
            }

            base.Dispose(disposing);
        }

        private async Task LimitAsync(Func<CancellationToken, Task> operation, CancellationToken cancellationToken)
        {
            using var limit = new CancellationTokenSource(timeout, time);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
            try
            {
                await operation(both.Token);
            }
            catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                throw new IOException("The engine stopped responding.", CreateTimeout(timeout));
            }
        }
    }
}
