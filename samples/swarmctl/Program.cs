// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Samples.Swarmctl;

using ImageResolver? images = ImageFlags.NeedRegistry(args) ? new ImageResolver(TimeSpan.FromSeconds(5)) : null;
if (images is null)
{
    SystemRoots.Ignore();
}

// Console.Out makes a system call for every 256 characters.
TextWriter output = Console.IsOutputRedirected
    ? TextWriter.Synchronized(new StreamWriter(Console.OpenStandardOutput(), Console.OutputEncoding, 16 * 1024) { AutoFlush = true })
    : Console.Out;
var cli = new Cli(output, Console.Error, TimeProvider.System, static path => new SwarmClient(path), live: !Console.IsOutputRedirected)
{
    Images = images,
    IsOutputClosed = OutputPipe.IsClosed,
};
return await App.RunAsync(cli, args);
