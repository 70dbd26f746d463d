// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Swarm.EngineApi.Tests.Standalone;

public sealed class StandaloneOptionsTests
{
    [Theory]
    [InlineData("", "no Docker Engines are configured")]
    [InlineData("ftp://a", "must be tcp://HOST:PORT or unix:///PATH, not ftp://a")]
    [InlineData("tcp://a:1 tcp://a:1", "tcp://a:1 is listed twice")]
    [InlineData("tcp://a:1 unix:///run/docker.sock", null)]
    public void Engines_AreValidated(string engines, string? error)
    {
        using ServiceProvider services = new ServiceCollection()
            .AddStandaloneSwarm(options =>
                Array.ForEach(engines.Split(' ', StringSplitOptions.RemoveEmptyEntries), engine => options.Engines.Add(new Uri(engine)))
            )
            .BuildServiceProvider();
        var options = services.GetRequiredService<IOptions<StandaloneSwarmOptions>>();

        if (error is null)
        {
            Assert.Equal(2, options.Value.Engines.Count);
            return;
        }

        Assert.Contains(error, Assert.Throws<OptionsValidationException>(() => options.Value).Message, StringComparison.Ordinal);
    }
}
