// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>
/// A request body that can be withdrawn until a connection starts to send it, which proves that no server has the request. Thread-safe.
/// </summary>
internal sealed class WithdrawableContent : HttpContent
{
    private readonly HttpContent _body;
    private State _state;

    public WithdrawableContent(HttpContent body)
    {
        _body = body;
        foreach ((string name, IEnumerable<string> values) in body.Headers)
        {
            Headers.TryAddWithoutValidation(name, values);
        }
    }

    private enum State
    {
        Waiting,
        Sent,
        Withdrawn,
    }

    public bool TryWithdraw() => Interlocked.CompareExchange(ref _state, State.Withdrawn, State.Waiting) != State.Sent;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
        Interlocked.CompareExchange(ref _state, State.Sent, State.Waiting) == State.Withdrawn
            ? Task.FromException(new OperationCanceledException())
            : _body.CopyToAsync(stream, context, cancellationToken);

    protected override bool TryComputeLength(out long length)
    {
        length = _body.Headers.ContentLength.GetValueOrDefault();
        return _body.Headers.ContentLength is not null;
    }
}
