// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking.Tests.Docker;

/// <summary>Tests how a node waits for its manager. The clock is frozen, so only a notification can complete a wait.</summary>
public sealed class AttachmentAddressesTests : IAsyncDisposable
{
    private readonly FakeContainerHost _host = new();
    private readonly AttachmentAddresses _attachments;

    public AttachmentAddressesTests() =>
        _attachments = new AttachmentAddresses(
            _host,
            static () => new HashSet<string>(),
            TimeSpan.FromSeconds(10),
            new FakeTimeProvider(),
            NullLogger.Instance
        );

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _attachments.DisposeAsync();

    [Fact]
    public async Task Attach_WithoutManager_ContinuesInTheNextSession()
    {
        Task<NetworkTask> attached = _attachments.AttachAsync("net1", requested: null, Cancel);
        Assert.False(attached.IsCompleted);

        _host.Connect();

        NetworkTask task = await attached.WaitAsync(TestLimits.Hang, Cancel);
        Assert.Equal("net1", Assert.Single(task.Networks).NetworkId);
    }

    [Fact]
    public async Task Release_WithoutManager_ReturnsTheAddressInTheNextSession()
    {
        _host.Connect();
        NetworkTask task = await _attachments.AttachAsync("net1", requested: null, Cancel);
        _host.Disconnect();
        var returned = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _host.OnChanged = () =>
        {
            if (_host.Tasks.Count == 0)
            {
                returned.TrySetResult();
            }
        };

        _attachments.Release(task.Id);
        Assert.Single(_host.Tasks);
        _host.Connect();

        await returned.Task.WaitAsync(TestLimits.Hang, Cancel);
    }
}
