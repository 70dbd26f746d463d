// SPDX-License-Identifier: Apache-2.0
using Orders.Worker;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Services.AddHostedService<OrderProcessor>();
await builder.Build().RunAsync();
