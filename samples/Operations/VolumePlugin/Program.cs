// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Swarm.Samples.VolumePlugin;

// Run on each node: VolumePlugin --socket /run/files.sock --data /mnt/shared --node node-1 [--zone east] [--mount true]
// The --data directory must be shared by all nodes, for example over NFS.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
string Require(string name) =>
    builder.Configuration[name]
    ?? throw new ArgumentException($"--{name} is required. Usage: VolumePlugin --socket SOCKET --data DIRECTORY --node NAME [--zone ZONE]");

string socket = Path.GetFullPath(Require("socket"));
File.Delete(socket);
builder.WebHost.ConfigureKestrel(server => server.ListenUnixSocket(socket, static listen => listen.Protocols = HttpProtocols.Http2));
builder.Services.AddSingleton(new VolumeFiles(Path.GetFullPath(Require("data"))));
builder.Services.AddSingleton(new NodePosition(Require("node"), builder.Configuration["zone"] ?? ""));
builder.Services.AddGrpc();

WebApplication app = builder.Build();
app.MapGrpcService<IdentityService>();
app.MapGrpcService<ControllerService>();
app.MapGrpcService<NodeService>();
await app.RunAsync();
