// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Guest;
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Docker.Tests.Engine;

namespace Swarm.Runtime.Docker.Tests;

public sealed class GuestSetupTests
{
    [Theory]
    [InlineData("linux", "aarch64")]
    [InlineData("windows", "x86_64")]
    public async Task Install_PackageHasNoGuestForTheEngine_FailsAndNamesThePlatform(string system, string architecture)
    {
        await using var fake = new FakeEngine(call => call.JsonAsync($$"""{"OSType":"{{system}}","Architecture":"{{architecture}}"}"""));
        await using var executor = new DockerExecutor(fake.Options());

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() =>
            executor.Services.Guest.InstallAsync(executor.Services, "busybox", "node", TestContext.Current.CancellationToken)
        );

        Assert.Contains(architecture, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(fake.Calls, static call => call.Method != "GET");
    }

    [Theory]
    [InlineData("", null, 15)]
    [InlineData("", "SIGQUIT", 3)]
    [InlineData("SIGINT", "SIGQUIT", 2)]
    public void Settings_CarryTheStopSignal_OfTheSpecOrElseTheImage(string specSignal, string? imageSignal, long expected)
    {
        var image = new ImageInspectResponse { Config = new() { StopSignal = imageSignal! } };

        GuestSettings settings = GuestPlanner.GetSettings(OneContainer.Task(spec => spec.StopSignal = specSignal), image);

        Assert.Equal(expected, GuestSettings.Read(new Reader(settings.Write().Payload)).StopSignal);
    }
}
