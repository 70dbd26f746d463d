// SPDX-License-Identifier: Apache-2.0
using System.Xml;
using System.Xml.Linq;
using Google.Protobuf;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Stores the keys of Data Protection in the cluster, and builds the key ring after each change. Thread-safe.</summary>
/// <remarks>
/// A repository alone is not enough: Data Protection reads it only once a day, and blocks requests while it does so for the first time.
/// </remarks>
/// <param name="services">The services of the application.</param>
/// <param name="build">Lets Data Protection build a key ring from this repository, without its cache.</param>
internal sealed class SharedKeyRing(IServiceProvider services, Func<IKeyRing> build)
    : SharedDataFollower(services, config: ""),
        IXmlRepository
{
    // Each waiter blocks a thread, and the node needs the thread pool to join.
    private const int MaxWaiters = 8;

    // Keys also become active and expire without a change in the cluster.
    private static readonly TimeSpan RebuildInterval = TimeSpan.FromMinutes(10);

    // Is set during a build. It receives the key that Data Protection creates by itself.
    private readonly AsyncLocal<List<XElement>?> _created = new();
    private volatile IKeyRing? _current;
    private XElement? _proposed;
    private long? _builtAt;
    private int _waiters;

    /// <summary>Gets the key ring. Null until it is loaded.</summary>
    public IKeyRing? Current => _current;

    /// <summary>Gets the state directory, if it is deleted with its container.</summary>
    public string? TemporaryDirectory { get; init; }

    internal override Task StartAsync(CancellationToken cancellationToken)
    {
        if (TemporaryDirectory is not null)
        {
            SharingLog.KeysCanBeLost(Logger, TemporaryDirectory);
        }

        return base.StartAsync(cancellationToken);
    }

    /// <summary>Gets the key ring. Blocks only until the keys are loaded for the first time.</summary>
    /// <exception cref="SwarmException">The keys are still unknown.</exception>
    public IKeyRing GetCurrent()
    {
        if (_current is { } current)
        {
            return current;
        }

        if (Interlocked.Increment(ref _waiters) <= MaxWaiters)
        {
            Task.WhenAny(Loaded, Task.Delay(Patience, Time)).Wait();
        }

        Interlocked.Decrement(ref _waiters);
        return _current ?? throw NotLoaded();
    }

    public IReadOnlyCollection<XElement> GetAllElements() => [.. (Copy ?? throw NotLoaded()).Items.Values.Select(Parse).OfType<XElement>()];

    public void StoreElement(XElement element, string friendlyName)
    {
        if (_created.Value is { } created)
        {
            created.Add(element);
            return;
        }

        // The application calls IKeyManager, which has no asynchronous methods.
        Task.Run(() => StoreAsync(Serialize(element))).GetAwaiter().GetResult();
    }

    protected override async Task ApplyAsync(SharedDataCopy copy, bool isNew)
    {
        if (isNew || _builtAt is not { } builtAt || Time.GetElapsedTime(builtAt) >= RebuildInterval)
        {
            _builtAt = null;
            try
            {
                _proposed = await RunApplicationCodeAsync(Rebuild);
            }
            catch (Exception e)
            {
                SetProblem("Data Protection cannot use the keys of the cluster. The log has the reason", e);
                return;
            }

            _builtAt = Time.GetTimestamp();
        }

        try
        {
            if (_proposed is not null)
            {
                // If several hosts propose a key, only one is stored. The next poll delivers it to all of them.
                await AddKeyAsync(Serialize(_proposed), onlyIfVersion: copy.Version);
            }

            string? damaged = copy.Items.FirstOrDefault(static item => Parse(item.Value) is null).Key;
            SetProblem(damaged is null ? "" : $"a Data Protection key is not valid XML. Run 'swarmctl secret rm {damaged}'");
        }
        catch (SwarmException e)
        {
            SetProblem($"the next Data Protection key is not stored. This host tries again: {e.Message}");
        }
    }

    private static SwarmException NotLoaded() =>
        new(
            SwarmErrorCode.Unavailable,
            "this host has not loaded the Data Protection keys yet. Send requests only after its health check passes"
        );

    private static ByteString Serialize(XElement element) => ByteString.CopyFromUtf8(element.ToString(SaveOptions.DisableFormatting));

    private static XElement? Parse(ByteString data)
    {
        try
        {
            using var reader = XmlReader.Create(new StringReader(data.ToStringUtf8()));
            return XElement.Load(reader);
        }
        catch (XmlException)
        {
            return null;
        }
    }

    // Returns the key that Data Protection wants to add.
    private XElement? Rebuild()
    {
        List<XElement> created = [];
        _created.Value = created;
        IKeyRing ring;
        try
        {
            ring = build();
        }
        finally
        {
            _created.Value = null;
        }

        // No other host could read data that are protected with a key that is not stored.
        XElement? proposed = created.FirstOrDefault();
        if (ring.DefaultKeyId != (Guid?)proposed?.Attribute("id"))
        {
            _current = ring;
            SetLoaded();
        }

        return proposed;
    }

    private async Task StoreAsync(ByteString element)
    {
        await AddKeyAsync(element, onlyIfVersion: "");

        // The caller expects the element in its next read. After a timeout, it is still stored.
        await WaitUntilAsync(() => Copy?.Items.Values.Contains(element) == true, CancellationToken.None);
    }
}
