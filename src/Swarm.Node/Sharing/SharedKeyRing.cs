// SPDX-License-Identifier: Apache-2.0
using System.Xml;
using System.Xml.Linq;
using Google.Protobuf;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Stores Data Protection keys in the cluster and rebuilds the key ring whenever they change. Thread-safe.</summary>
/// <remarks>
/// A repository alone is not enough, because Data Protection reads it only once a day and blocks requests during the first read.
/// </remarks>
/// <param name="services">The application's service provider.</param>
/// <param name="build">Builds a key ring from this repository, bypassing the Data Protection cache.</param>
/// <param name="readPrevious">Reads the keys that the application used before it shared them.</param>
internal sealed class SharedKeyRing(IServiceProvider services, Func<IKeyRing> build, Func<IReadOnlyList<XElement>> readPrevious)
    : SharedDataFollower(services, config: ""),
        IXmlRepository
{
    // Limited because each waiter blocks a pool thread that the node may need in order to join the cluster.
    private const int MaxWaiters = 8;

    // Half of the cluster's limit, so that imported keys never leave Data Protection without room for its next one.
    private const int MaxKeysForImport = 100;

    // Rebuild periodically, because keys activate and expire even when nothing changes in the cluster.
    private static readonly TimeSpan RebuildInterval = TimeSpan.FromMinutes(10);

    // Set during a rebuild to capture any key that Data Protection generates automatically.
    private readonly AsyncLocal<List<XElement>?> _created = new();
    private volatile IKeyRing? _current;
    private volatile IReadOnlyList<string> _previousDiscriminators = [];

    // The previous keys that the cluster lacks, or null until they have been read. This host uses them even before they are stored.
    private volatile IReadOnlyList<XElement>? _toImport;
    private XElement? _proposed;
    private long? _builtAt;
    private int _waiters;

    /// <summary>Gets the key ring, or null until it is loaded.</summary>
    public IKeyRing? Current => _current;

    public override string DurableState => "the Data Protection keys";

    /// <summary>Gets the application discriminators under which imported keys protected data.</summary>
    public IReadOnlyList<string> PreviousDiscriminators => _previousDiscriminators;

    /// <summary>Gets the key ring. Blocks only until the keys are loaded for the first time.</summary>
    /// <exception cref="SwarmException">The keys have not been loaded yet.</exception>
    public IKeyRing GetCurrent()
    {
        if (_current is { } current)
        {
            return current;
        }

        if (Interlocked.Increment(ref _waiters) <= MaxWaiters)
        {
            Loaded.WaitAsync(ClusterWaitTimeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        }

        Interlocked.Decrement(ref _waiters);
        return _current ?? throw NotLoaded();
    }

    public IReadOnlyCollection<XElement> GetAllElements() =>
        [.. ParseAll(Copy ?? throw NotLoaded()).Concat(_toImport ?? []).DistinctBy(static e => PreviousKeys.GetId(e) ?? (object)e)];

    public void StoreElement(XElement element, string friendlyName)
    {
        if (_created.Value is { } created)
        {
            created.Add(element);
            return;
        }

        // Blocking is unavoidable, because the application calls this through the synchronous IKeyManager.
        Task.Run(() => StoreAsync(Serialize(element))).GetAwaiter().GetResult();
    }

    protected override async Task ApplyAsync(SharedDataCopy copy, bool isNew)
    {
        string importProblem = "";
        if (_toImport is null)
        {
            try
            {
                _toImport = await RunApplicationCodeAsync(readPrevious);
                _builtAt = null;
            }
            catch (Exception e)
            {
                importProblem = $"failed to read the application's previous Data Protection keys. This host will retry: {e.Message}";
            }
        }

        if (isNew || _builtAt is not { } builtAt || Time.GetElapsedTime(builtAt) >= RebuildInterval)
        {
            _builtAt = null;
            try
            {
                _proposed = await RunApplicationCodeAsync(Rebuild);
            }
            catch (Exception e)
            {
                SetProblem("Data Protection cannot use the cluster's keys. See the log for details", e);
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

            await ImportAsync(copy);
            string? corruptKey = copy.Items.FirstOrDefault(static item => Parse(item.Value) is null).Key;
            SetProblem(
                corruptKey is null
                    ? importProblem
                    : $"a Data Protection key is not valid XML. Run 'swarmctl secret rm {corruptKey}' " + "(in C#: Secrets.RemoveAsync)"
            );
        }
        catch (SwarmException e)
        {
            SetProblem($"failed to store a Data Protection key. This host will retry: {e.Message}");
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

    private static IEnumerable<XElement> ParseAll(SharedDataCopy copy) => copy.Items.Values.Select(Parse).OfType<XElement>();

    // Stores one key at a time. Each changes the version, so the next poll returns at once.
    private async Task ImportAsync(SharedDataCopy copy)
    {
        if (_toImport is not { Count: > 0 } keys)
        {
            return;
        }

        _toImport = keys = [.. keys.ExceptBy(ParseAll(copy).Select(PreviousKeys.GetId), PreviousKeys.GetId)];
        if (keys.Count > 0 && _proposed is null && copy.Items.Count < MaxKeysForImport)
        {
            await AddKeyAsync(Serialize(keys[0]), onlyIfVersion: copy.Version);
        }
    }

    // Returns the key that Data Protection wants to add.
    private XElement? Rebuild()
    {
        _previousDiscriminators = [.. GetAllElements().Select(PreviousKeys.GetDiscriminator).OfType<string>().Distinct()];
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

        // Don't use a default key that isn't stored yet, because no other host could decrypt the data it protects.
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

        // Wait so that the caller's next read includes the element. It is stored even if this times out.
        await WaitUntilAsync(() => Copy?.Items.Values.Contains(element) == true, CancellationToken.None);
    }
}
