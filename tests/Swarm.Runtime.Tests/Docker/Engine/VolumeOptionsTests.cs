// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime.Docker.Tests.Engine;

public sealed class VolumeOptionsTests
{
    [Theory]
    [InlineData("/old", "/new", false, true)]
    [InlineData(null, "/new", false, true)]
    [InlineData("/old", null, true, true)]
    [InlineData("/old", "/old", true, false)]
    [InlineData("/old", null, false, false)]
    public async Task Prepare_TheVolumeExistsWithOtherOptions_IsRejected(string? actual, string? wanted, bool isFromStack, bool isRejected)
    {
        string options = actual is null ? "null" : $$"""{"device":"{{actual}}"}""";
        string volume = $$"""{"Name":"rows","Driver":"local","Labels":{"{{ObjectNaming.StackLabel}}":"shop"},"Options":{{options}}}""";
        await using FakeEngine fake = new(call =>
            call.Path switch
            {
                "/containers/create" => call.JsonAsync("""{"Id":"c1"}""", 201),
                "/volumes/rows" => call.JsonAsync(volume),
                _ when call.Path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync("""{"Id":"sha256:1"}"""),
                _ => call.RejectAsync(404, "no such thing"),
            }
        );
        await using var executor = new DockerExecutor(fake.Options());
        var mount = new Api.Mount
        {
            Type = Api.Mount.Types.Type.Volume,
            Source = "rows",
            Target = "/data",
            VolumeOptions = new(),
        };
        mount.VolumeOptions.DriverConfig = wanted is null ? null : new() { Options = { ["device"] = wanted } };
        mount.VolumeOptions.Labels[isFromStack ? ObjectNaming.StackLabel : "other"] = "shop";
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task(spec => spec.Mounts.Add(mount)));

        Exception? error = await Record.ExceptionAsync(() => controller.PrepareAsync(TestContext.Current.CancellationToken));

        Assert.Equal(isRejected, error is TaskControllerException && error.Message.Contains("(device)", StringComparison.Ordinal));
        Assert.Equal(!isRejected, fake.Calls.Any(static call => call.Path == "/containers/create"));
    }
}
