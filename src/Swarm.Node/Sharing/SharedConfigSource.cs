// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;

namespace Swarm.Hosting;

/// <summary>Holds a shared config's values. Acts as both source and provider, so that they survive a configuration rebuild.</summary>
internal sealed class SharedConfigSource() : JsonStreamConfigurationProvider(new JsonStreamConfigurationSource()), IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    public override void Load()
    {
        // Nothing to load, because SharedConfigFollower pushes the latest version.
    }

    /// <summary>Atomically replaces all values. Invalid JSON throws and leaves them unchanged.</summary>
    /// <exception cref="AggregateException">A change listener threw an exception. The values were still replaced.</exception>
    public void Replace(ByteString json)
    {
        using var stream = new MemoryStream(json.ToByteArray());
        Load(stream);
        OnReload();
    }
}
