// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>The members of <see cref="TcpRaftTransport"/> that a <see cref="RaftGroup"/> uses.</summary>
internal interface IGroupTransport : IAsyncDisposable
{
    IRaftTransport Messages { get; }

    /// <summary>Gets whether each request is served on a dedicated thread, which its handler may block.</summary>
    bool CanBlock { get; }

    string? ListenProblem { get; }

    IReadOnlyList<string> InboundAddresses { get; }

    void Open(Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>> respond);

    void Identify(ulong id, ulong history);

    void Start(RaftNode node);

    void MembersChanged();

    IReadOnlyList<ulong> GetUnreachableMembers();

    Task<ReadOnlyMemory<byte>> RequestAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken stop);

    Task<ReadOnlyMemory<byte>> ProbeAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken stop);

    Task<ReadOnlyMemory<byte>?> RequestReportAsync(string address, ReadOnlyMemory<byte> request, CancellationToken stop);
}

internal sealed class TcpGroupTransport(TcpRaftTransport tcp) : IGroupTransport
{
    public IRaftTransport Messages => tcp;

    public bool CanBlock => true;

    public string? ListenProblem => tcp.ListenProblem;

    public IReadOnlyList<string> InboundAddresses => tcp.InboundAddresses;

    public void Open(Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>> respond) => tcp.Open(respond);

    public void Identify(ulong id, ulong history) => tcp.Identify(id, history);

    public void Start(RaftNode node) => tcp.Start(node);

    public void MembersChanged() => tcp.MembersChanged();

    public IReadOnlyList<ulong> GetUnreachableMembers() => tcp.GetUnreachableMembers();

    public Task<ReadOnlyMemory<byte>> RequestAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken stop) =>
        tcp.RequestAsync(member, request, stop);

    public Task<ReadOnlyMemory<byte>> ProbeAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken stop) =>
        tcp.ProbeAsync(member, request, stop);

    public Task<ReadOnlyMemory<byte>?> RequestReportAsync(string address, ReadOnlyMemory<byte> request, CancellationToken stop) =>
        tcp.RequestReportAsync(address, request, stop);

    public ValueTask DisposeAsync() => tcp.DisposeAsync();
}
