// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Samples.Swarmctl;

using ImageResolver? images = ImageFlags.NeedRegistry(args) ? new ImageResolver(TimeSpan.FromSeconds(5)) : null;
if (images is null)
{
    SystemRoots.Ignore();
}

var cli = new Cli(Console.Out, Console.Error, TimeProvider.System, static path => new SwarmClient(path), live: !Console.IsOutputRedirected)
{
    Images = images,
    IsOutputClosed = OutputPipe.IsClosed,
};
return await App.RunAsync(cli, args);
