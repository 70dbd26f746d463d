// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;

namespace Swarm.Hosting;

/// <summary>The values of a shared config. It is its own provider, so the values survive a rebuild of the configuration.</summary>
internal sealed class SharedConfigSource() : JsonStreamConfigurationProvider(new JsonStreamConfigurationSource()), IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    public override void Load()
    {
        // The follower always delivers the latest version.
    }

    /// <summary>Replaces all values at once. If the JSON is not valid, it throws, and the values stay.</summary>
    /// <exception cref="AggregateException">A listener of the application has thrown an exception. The values are replaced.</exception>
    public void Replace(ByteString json)
    {
        using var stream = new MemoryStream(json.ToByteArray());
        Load(stream);
        OnReload();
    }
}
